/// The ways into a virtual machine's guest: the cloud-init seed, the guest agent and the consoles.
@NullMarked
package dev.skein.worker.vm.guest;

import org.jspecify.annotations.NullMarked;
