package dev.skein.manager.route.dns;

import dev.skein.model.route.DnsZone;
import java.io.IOException;
import java.util.regex.Pattern;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.TSIG;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.Update;

/// Sends signed dynamic updates to a name server, over TCP.
record Rfc2136Provider(DnsZone zone, TSIG key) implements DnsProvider {
  /// Matches the output of BIND's `tsig-keygen` and of Knot's `keymgr -t`.
  private static final Pattern KEY =
      Pattern.compile(
          "(?:key|id:)\\s++\"?([\\w.-]++)[\"\\s{]++algorithm:?\\s++([\\w-]++)[;\\s]++"
              + "secret:?\\s++\"?([A-Za-z0-9+/]++=*)");

  static TSIG key(String text) {
    try {
      var parts = KEY.matcher(text).results().findFirst().orElseThrow();
      return new TSIG(parts.group(2), parts.group(1), parts.group(3));
    } catch (RuntimeException mayQuoteTheKey) {
      throw new IllegalArgumentException(
          "it must hold a TSIG key as \"tsig-keygen NAME\" or \"keymgr -t NAME\" prints it");
    }
  }

  @Override
  public void set(String name, String value, boolean isPresent) throws IOException {
    var update = new Update(Name.fromString(zone.name(), Name.root));
    // No resolver may keep it: the next order, or that of the wildcard, has the same name.
    var record = new TXTRecord(Name.fromString(name, Name.root), DClass.IN, 0, value);
    if (isPresent) {
      update.add(record);
    } else {
      update.delete(record);
    }
    var server = DnsLookup.client(zone.address());
    server.setTCP(true);
    server.setTSIGKey(key);
    var answer = DnsLookup.send(server, update, "the server");
    if (answer.getRcode() != Rcode.NOERROR) {
      var detail = answer.getTSIG() == null ? Rcode.NOERROR : answer.getTSIG().getError();
      var code = detail == Rcode.NOERROR ? answer.getRcode() : detail;
      throw new IOException(
          "the server answers %s; check the key, what it may update, the zone's name and the clocks"
              .formatted(Rcode.TSIGstring(code)));
    }
  }
}
