# SPDX-License-Identifier: Apache-2.0
---
namespace: drover
name: cluster
version: 1.0.0
readme: README.md
authors: [Drover]
description: Manages the VMs, disks, snapshots, images, users and hosts of a Drover cluster
license: [Apache-2.0]
tags: [cloud, infrastructure, linux]
repository: file:///usr/share/doc/drover/
