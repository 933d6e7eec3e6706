package dev.skein.overlay.dns;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.xbill.DNS.DClass;
import org.xbill.DNS.GenericEDNSOption;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.OPTRecord;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.TXTRecord;
import org.xbill.DNS.Type;

class NameServerTest {
  @Test
  void aStuffedQueryKeepsNoMoreThanAPlainOne() throws IOException {
    var name = Name.fromString(("a".repeat(60) + ".").repeat(4));
    var plain = Message.newQuery(Record.newRecord(name, Type.A, DClass.IN));
    var stuffed = new Message(plain.toWire());
    for (var i = 0; i < 100; i++) {
      stuffed.addRecord(plain.getQuestion(), Section.QUESTION);
      stuffed.addRecord(new TXTRecord(name, DClass.IN, 0, "x"), Section.ANSWER + i % 3);
    }
    var option = new GenericEDNSOption(65_001, new byte[100]);
    stuffed.addRecord(new OPTRecord(1232, 0, 0, 0, option), Section.ADDITIONAL);
    plain.addRecord(new OPTRecord(1232, 0, 0), Section.ADDITIONAL);

    assertThat(NameServer.parse(stuffed.toWire()).toWire()).isEqualTo(plain.toWire());
  }
}
