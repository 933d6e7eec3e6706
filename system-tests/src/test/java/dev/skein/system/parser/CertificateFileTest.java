package dev.skein.system.parser;

import static java.nio.charset.StandardCharsets.UTF_16;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.google.protobuf.ByteString;
import dev.skein.manager.member.ca.CertificateBundle;
import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.member.ca.PemChainReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Reads the files that OpenSSL writes, and lets it check those of the cluster's authority.
@Tag("programs")
class CertificateFileTest {

  private static final String P256 = "ec -pkeyopt ec_paramgen_curve:P-256";

  private Path directory = Path.of("");

  @BeforeEach
  void enter(@TempDir Path temporary) {
    directory = temporary;
  }

  private void openssl(String arguments) throws Exception {
    var process =
        new ProcessBuilder(("openssl " + arguments).split(" +"))
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .start();
    process.getOutputStream().close();
    var output = process.inputReader().lines().toList();
    assertThat(process.waitFor()).as("%s: %s", arguments, output).isZero();
  }

  /// Writes NAME.crt and NAME.key.
  private void issue(String name, String key, String more) throws Exception {
    openssl(
        "req -x509 -nodes -newkey %2$s -subj /CN=%1$s -keyout %1$s.key -out %1$s.crt %3$s"
            .formatted(name, key, more));
  }

  private ByteString joined(String... files) throws IOException {
    var data = ByteString.EMPTY;
    for (var file : files) {
      data = data.concat(ByteString.copyFrom(Files.readAllBytes(directory.resolve(file))));
    }
    return data;
  }

  private CertificateBundle read(String... files) throws IOException {
    return PemChainReader.read(joined(files));
  }

  private void refused(String reason, String... files) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> read(files))
        .withMessageContaining(reason);
  }

  @ParameterizedTest
  @ValueSource(strings = {"rsa:2048", P256, "ec -pkeyopt ec_paramgen_curve:P-384"})
  void allSpellingsGiveTheSameChain(String key) throws Exception {
    issue("root", P256, "");
    issue("middle", P256, "-CA root.crt -CAkey root.key");
    issue("own", key, "-CA middle.crt -CAkey middle.key -addext subjectAltName=DNS:*.Shop.test");
    openssl("pkey -in own.key -traditional -text -out traditional.key");
    openssl("ecparam -name prime256v1 -out parameters");
    openssl(
        "pkcs12 -export -in own.crt -inkey own.key -certfile middle.crt -passout pass: -out p12");
    openssl("pkcs12 -in p12 -nodes -passin pass: -out converted");

    var plain = read("own.crt", "middle.crt", "root.crt", "own.key");
    assertThat(plain.chain())
        .extracting(each -> each.getSubjectX500Principal().getName())
        .containsExactly("CN=own", "CN=middle", "CN=root");
    assertThat(plain.hosts()).containsExactly("*.shop.test");
    assertThat(read("root.crt", "parameters", "traditional.key", "own.crt", "middle.crt").chain())
        .isEqualTo(plain.chain());
    assertThat(read("converted", "root.crt", "own.crt").chain()).isEqualTo(plain.chain());
    var windows = joined("own.key", "root.crt", "middle.crt", "own.crt").toStringUtf8();
    assertThat(PemChainReader.read(ByteString.copyFrom(windows.replace("\n", "\r\n"), UTF_16)))
        .isEqualTo(plain);

    // Nodes get each spelling of the key as one that OpenSSL takes.
    Files.writeString(
        directory.resolve("served"), Pem.encode(read("own.crt", "traditional.key").key()));
    openssl("pkcs12 -export -in own.crt -inkey served -passout pass: -out paired");
    refused("is DER or PKCS#12", "p12");
  }

  @Test
  void mistakesAreNamed() throws Exception {
    issue("own", P256, "");
    issue("other", P256, "");
    issue("weak", "rsa:1024", "");
    issue("edwards", "ed25519", "");
    openssl("pkey -in own.key -aes256 -passout pass:word -out locked.key");
    openssl("ec -in own.key -aes256 -passout pass:word -out locked-sec1.key");
    openssl("x509 -in own.crt -outform der -out own.der");
    openssl("req -new -key own.key -subj /CN=own -out own.csr");
    Files.write(directory.resolve("cut"), joined("own.key").substring(0, 100).toByteArray());

    refused("has an encrypted key", "own.crt", "locked.key");
    refused("has an encrypted key", "own.crt", "locked-sec1.key");
    refused("matches none of its certificates", "own.crt", "other.key");
    refused("matches none of its certificates", "weak.crt", "own.key");
    refused("has 2 private keys", "own.crt", "own.key", "other.key");
    refused("remove 'CN=other'", "own.crt", "own.key", "other.crt");
    refused("has no private key", "own.crt");
    refused("has no certificate", "own.csr", "own.key");
    refused("is DER or PKCS#12", "own.der");
    refused("is DER or PKCS#12", "own.der", "own.key");
    refused("a key of another kind", "weak.crt", "weak.key");
    refused("a key of another kind", "edwards.crt", "edwards.key");
    refused("lacks a line -----END PRIVATE KEY-----", "cut", "own.crt");
    assertThat(read("own.crt", "own.key").covers("own")).as("the common name").isFalse();
  }

  @Test
  void theClustersAuthorityIssuesForWildcardsAndLongHosts() throws Exception {
    var random = new SecureRandom();
    var root = InternalRouteCa.create("c".repeat(25), Instant.now(), random);
    Files.writeString(directory.resolve("root"), root.getCertificate());
    var longest = ("a".repeat(63) + ".").repeat(3) + "b".repeat(56) + ".test";
    for (var host :
        new String[] {"localhost", "*.app.localhost", "a".repeat(59) + ".test", longest}) {
      var own = new InternalRouteCa(root, random).issue(host, Instant.now());
      Files.writeString(directory.resolve("own"), Pem.encode(own.chain().getFirst()));

      assertThat(own.covers(host)).isTrue();
      openssl(
          "verify -x509_strict -purpose sslserver -CAfile root -verify_hostname %s own"
              .formatted(host.replace("*", "shop")));
    }
  }
}
