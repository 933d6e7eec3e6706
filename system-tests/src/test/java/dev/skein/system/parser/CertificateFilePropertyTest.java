package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.optional;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.manager.member.ca.CertificateBundle;
import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.member.ca.PemChainReader;
import dev.skein.proto.v1.RouteAuthority;
import dev.skein.proto.v1.RouteTls;
import java.security.SecureRandom;
import java.time.Instant;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;

class CertificateFilePropertyTest extends ParserProperties {

  private static final SecureRandom RANDOM = new SecureRandom();
  private static final RouteAuthority ROOT = InternalRouteCa.create("c", Instant.EPOCH, RANDOM);
  private static final CertificateBundle OWN =
      new InternalRouteCa(ROOT, RANDOM).issue("a.test", Instant.EPOCH);
  private static final String KEY = Pem.encode(OWN.key());

  @Override
  Arbitrary<String> wellFormed() {
    var between = any("", "\n", "\uFEFF", "Bag Attributes\n    friendlyName: Jörg\n", "# -----\n");
    return Arbitraries.shuffle(Pem.encode(OWN.chain().getFirst()), ROOT.getCertificate(), KEY)
        .flatMap(blocks ->
            all(
                between,
                blocks.get(0),
                between,
                any(blocks.get(1), blocks.get(1).strip()),
                blocks.get(2),
                optional(blocks.get(0))))
        .flatMap(text ->
            any("\n", "\r\n", "\r", " \n", "\n\t", " ").map(end -> text.replace("\n", end)));
  }

  @Override
  boolean check(String input) {
    var bundle = Bounded.parse(() -> read(input), IllegalArgumentException.class);
    bundle.ifPresent(each -> {
      // What the nodes get is read as the same.
      var issued = each.issued(RouteTls.ROUTE_TLS_SECRET, "");
      assertThat(read(issued.getChain() + issued.getKey())).isEqualTo(each);
      assertThat(each.chain().getFirst().getPublicKey())
          .isEqualTo(OWN.chain().getFirst().getPublicKey());
      each.covers("a.test");
    });
    return bundle.isPresent();
  }

  private static CertificateBundle read(String input) {
    try {
      return PemChainReader.read(ByteString.copyFromUtf8(input));
    } catch (IllegalArgumentException refused) {
      assertThat(refused.getMessage())
          .doesNotContain(KEY.lines().filter(line -> !line.startsWith("-")).toList());
      throw refused;
    }
  }
}
