# shellcheck shell=bash
# SPDX-License-Identifier: Apache-2.0
# Shared by the scripts of this folder; sourced, not run.
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
DEBIAN_MIRROR=http://deb.debian.org/debian DEBIAN_ARCHIVE=http://archive.debian.org/debian
debian_mirror=${DROVER_MIRROR:-$DEBIAN_MIRROR} debian_archive=${DROVER_ARCHIVE:-$DEBIAN_ARCHIVE}
debian_mirror=${debian_mirror%/} debian_archive=${debian_archive%/}

fail() {
    echo "error: $*" >&2
    exit 1
}

need_root() {
    [ "$(id -u)" = 0 ] || fail "$1 needs root: run it with sudo"
}

# install_packages LOG USE...: deploy/install-packages, with what it says in LOG; here only that it waits, and for what.
install_packages() {
    local log=$1
    shift
    "$top/deploy/install-packages" "$@" 2>&1 < /dev/null | tee "$log" | sed -un 's/^waiting/  &/p'
    return "${PIPESTATUS[0]}"
}

# patient_apt ARGUMENT...: apt-get, which waits while another program holds one of apt's or dpkg's locks: new machines install
# their updates by themselves. apt's own setting, DPkg::Lock::Timeout, is for some of these locks only.
patient_apt() {
    local said status holder last='' began=$SECONDS wait_max_s=1800 -
    set -o pipefail # ends with the function
    said=$(mktemp)
    while true; do
        status=0
        LC_ALL=C apt-get -q -o DPkg::Lock::Timeout=0 "$@" 2>&1 | tee "$said" || status=$?
        holder=$(sed -nE '/^[EW]: (Could not get lock|Unable to (lock|acquire))|frontend lock was locked/ { s/^[EW]: //p; q }' "$said")
        if [ $status = 0 ] || [ -z "$holder" ] || [ $((SECONDS - began)) -ge $wait_max_s ]; then break; fi
        [ "$holder" = "$last" ] || echo "waiting until other packages are installed: $holder"
        last=$holder
        sleep 5
    done
    rm "$said"
    return $status
}

# download_file URL FILE [SHA256:HASH]: with apt's proxy settings.
download_file() {
    rm -f "$2"
    LC_ALL=C /usr/lib/apt/apt-helper -q -o APT::Sandbox::User="$(id -un)" -o Acquire::Retries=1 download-file "${1/#file:/copy:}" "${@:2}"
}

# update_package_lists: on Debian 12 with the backports, for libraft. If the machine's own sources fail there, as they do once the
# release is archived, they stay unchanged, and the rest of this script uses those of deploy/debian-sources.
update_package_lists() {
    local backports=/etc/apt/sources.list.d/drover-backports.list own=/var/cache/drover-apt sources
    if [ "$(. /etc/os-release && echo "${VERSION_CODENAME:-}")" != bookworm ] || ! sources=$("$top/deploy/debian-sources" --backports bookworm); then
        patient_apt update
        return
    fi
    printf '# Only libraft is taken from backports.\nPackage: libraft* libraft*:arm64\nPin: release n=bookworm-backports\nPin-Priority: 990\n' \
        > /etc/apt/preferences.d/drover-libraft
    rm -f $backports
    [[ $(apt-get indextargets --no-release-info) == *bookworm-backports* ]] || sed -n '/ bookworm-backports /p' <<< "$sources" > $backports
    patient_apt update && return
    echo "this machine's APT sources failed: using $own/sources.list instead"
    mkdir -p $own/lists/partial
    echo "$sources" > $own/sources.list
    printf 'Dir::%s "%s";\n' Etc::SourceList $own/sources.list Etc::SourceParts - State::Lists $own/lists Cache::pkgcache '' Cache::srcpkgcache '' \
        > $own/apt.conf
    export APT_CONFIG=$own/apt.conf
    patient_apt update
}

# download_packages NAME...: into the current directory.
download_packages() {
    patient_apt download "$@" || { update_package_lists && patient_apt download "$@"; }
}

# copy_sources TARGET: the tree without what was built in it, so that a build leaves the tree as
# it was. Times are kept: a second build of the same TARGET compiles only what changed.
copy_sources() {
    mkdir -p "$1"
    if [ -d "$top/.git" ] || [ -f "$top/.git" ]; then
        git -c safe.directory="$top" -C "$top" ls-files -z --cached --others --exclude-standard |
            (cd "$top" && while IFS= read -r -d '' file; do
                if [ -e "$file" ] || [ -L "$file" ]; then printf '%s\0' "$file"; fi
            done) | tar -C "$top" --null -T - -c | tar -C "$1" -x
    else
        tar -C "$top" --exclude='./build*' --exclude=./config.status --exclude=./Makefile --exclude='*.o' --exclude='*.a' \
            --exclude='./*.iso' --exclude=./drover-answers.txt -c . | tar -C "$1" -x
        # The configure script of a source archive needs it.
        [ ! -d "$top/build-aux" ] || cp -a "$top/build-aux" "$1"
    fi
}

# source_revision: the time and hash of the commit that this checkout or source archive holds. Fails if a file has changed since.
source_revision() {
    local git=(git -c safe.directory="$top" -C "$top")
    if [ -e "$top/.git" ]; then
        [ -z "$("${git[@]}" status --porcelain)" ] && "${git[@]}" log -1 --abbrev=8 --format='%ct %h'
    else
        local ignored=(-name __pycache__ -o -name '*.iso' -o -name drover-answers.txt)
        [ -s "$top/REVISION" ] && [ -z "$(find "$top" \( "${ignored[@]}" \) -prune -o -type f -newer "$top/REVISION" -print -quit)" ] &&
            cat "$top/REVISION"
    fi
}

# build_tree SOURCES BUILD LOG FLAG...: configures if needed and builds; no output but in LOG.
build_tree() {
    local sources=$1 build=$2 log=$3
    shift 3
    local cc=gcc
    command -v ccache > /dev/null && cc="ccache gcc"
    mkdir -p "$build"
    {
        [ -x "$sources/configure" ] || (cd "$sources" && ./autogen.sh) || return 1
        [ -f "$build/Makefile" ] || (cd "$build" && "$sources/configure" CC="$cc" "$@") || return 1
        make -C "$build" -j"$(nproc)" || return 1
    } >> "$log" 2>&1 < /dev/null
}
