/// A cluster of real daemons on one machine, and operations on its nodes. The vocabulary of
/// experiments: [dev.skein.chaos.lab.Lab], [dev.skein.chaos.lab.LabNode],
/// [dev.skein.chaos.lab.ClusterCondition].
@NullMarked
package dev.skein.chaos.lab;

import org.jspecify.annotations.NullMarked;
