/// Notifications of problems.
///
/// 1. Each second, the leader's `Notifier` gives the list of problems to each channel's
///    `AlertPolicy`, which decides what is new for that channel.
/// 2. The message is committed in the channel's status before it is sent, and is cleared only after
///    the receiver has taken it. A new leader therefore loses no message, but may repeat one.
/// 3. Each message is sent on a thread of its own (`ChannelDelivery`), so a channel that hangs
///    delays no other channel. `ChannelProblems` reports such a channel as a problem.
///
/// `DeploymentAnnouncements` and `ImageReport` add to the messages of the channels that ask for
/// them.
///
/// Without a leader nothing can be committed. Every manager therefore runs a second `Notifier` for
/// the lost quorum alone, which keeps its statuses in local files (`LeaderlessAlerts`).
@NullMarked
package dev.skein.manager.alert;

import org.jspecify.annotations.NullMarked;
