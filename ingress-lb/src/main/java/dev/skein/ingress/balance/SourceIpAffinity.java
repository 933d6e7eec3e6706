package dev.skein.ingress.balance;

import dev.skein.ingress.Endpoint;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.util.Arrays;
import java.util.Comparator;

/// Chooses a replica by the client's address: the same on every node, in the proxy and the kernel.
///
/// Addresses fall into buckets, and a bucket belongs to the task with the highest score. A replica
/// that comes or goes thus moves only its own share of the clients. (Rendezvous hashing: Thaler and
/// Ravishankar, 1998.)
public final class SourceIpAffinity {
  /// The number of buckets.
  public static final int BUCKETS = 256;

  private SourceIpAffinity() {}

  /// The client's bucket. For IPv4 it is the last byte, which a packet filter can look up.
  public static int bucket(InetAddress client) {
    var bytes = client.getAddress();
    return Math.floorMod(
        client instanceof Inet4Address ? bytes[3] : Arrays.hashCode(bytes), BUCKETS);
  }

  /// Orders endpoints by their score for the bucket; the last one gets its clients.
  public static Comparator<Endpoint> order(int bucket) {
    return Comparator.comparingLong(
        each -> mix((long) each.taskId().hashCode() * BUCKETS + bucket));
  }

  /// The finalizer of SplitMix64 (Steele, Lea and Flood, 2014).
  private static long mix(long value) {
    long bits = (value ^ (value >>> 30)) * 0xbf58476d1ce4e5b9L;
    bits = (bits ^ (bits >>> 27)) * 0x94d049bb133111ebL;
    return bits ^ (bits >>> 31);
  }
}
