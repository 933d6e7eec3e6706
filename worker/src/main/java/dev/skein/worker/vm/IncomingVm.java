package dev.skein.worker.vm;

import dev.skein.proto.v1.VmIdentity;
import java.nio.file.Path;
import java.util.Map;

/// A VM that migrates to this node.
///
/// @param volumes has `NAME/_data` for each of its volumes, in which missing disks are made
/// @param bytes the sizes of the disks, by [VmDisk#node]
/// @param seed see [RunningVm#seed]
@SuppressWarnings("ArrayRecordComponent")
public record IncomingVm(Path volumes, Map<String, Long> bytes, byte[] seed, VmIdentity identity) {}
