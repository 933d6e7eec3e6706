/// Runs tasks as virtual machines, by driving QEMU through QMP.
///
/// 1. `VmRuntime` runs each QEMU as a task of a process runtime of its own, which provides the
///    supervisor, the cgroup, the log and the adoption. `jail.sh` confines QEMU. The daemon opens
///    the disks, so no header of a disk can name a file. containerd knows the VM as a container
///    that never starts, which keeps its image. `VmLifecycle` launches, adopts and removes the VMs.
/// 2. The task's namespace routes between the guest's tap devices and the links that a container
///    would have (`GuestLinks`). Names, virtual IPs and published ports therefore need no code for
///    VMs.
/// 3. A disk that no volume keeps becomes an old copy when its task ends (`DiscardedDisks`).
/// 4. A file beside the disk's layers (`VmIdentityFile`) keeps the VM the same computer in each
///    task. `VmIdentities` decides its UUID and cards, and `VmSlots` the places of its devices.
@NullMarked
package dev.skein.worker.vm;

import org.jspecify.annotations.NullMarked;
