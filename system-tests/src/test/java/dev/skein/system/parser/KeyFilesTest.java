package dev.skein.system.parser;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.crypto.PemKeyReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.Signature;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Files as openssl writes them.
@Tag("programs")
class KeyFilesTest {
  @TempDir Path directory;

  private void openssl(String words) throws Exception {
    var process = new ProcessBuilder(("openssl " + words).split(" ")).directory(directory.toFile());
    assertThat(process.start().waitFor()).as("openssl " + words).isZero();
  }

  @ParameterizedTest
  @CsvSource({
    "genrsa -traditional -out key, RSA PRIVATE KEY, SHA256withRSA",
    "genrsa -out key, PRIVATE KEY, SHA256withRSA",
    "ecparam -genkey -name prime256v1 -out key, EC PARAMETERS, SHA256withECDSA",
    "ecparam -genkey -name secp521r1 -noout -out key, EC PRIVATE KEY, SHA256withECDSA",
    "genpkey -algorithm ed25519 -out key, PRIVATE KEY, Ed25519"
  })
  void aKeySignsForItsCertificate(String command, String first, String algorithm) throws Exception {
    openssl(command);
    openssl("req -x509 -key key -subj /CN=own -out certificate");
    var key = Files.readString(directory.resolve("key"));
    assertThat(key).startsWith("-----BEGIN " + first + "-----");
    // One file for both, as PowerShell saves it.
    var text = (key + Files.readString(directory.resolve("certificate"))).replace("\n", "\r\n");
    var both = Files.writeString(directory.resolve("both"), text, StandardCharsets.UTF_16);

    var signature = Signature.getInstance(algorithm);
    signature.initSign(PemKeyReader.privateKey(both));
    signature.update((byte) 1);
    var signed = signature.sign();
    signature.initVerify(PemKeyReader.certificates(both).getFirst().getPublicKey());
    signature.update((byte) 1);
    assertThat(signature.verify(signed)).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "ec -in plain -aes128 -passout pass:1234 -out key, is encrypted: remove the passphrase",
    "pkey -in plain -aes128 -passout pass:1234 -out key, is encrypted: remove the passphrase",
    "ec -in plain -param_enc explicit -out key, holds a damaged or unsupported key",
    "ec -in plain -pubout -out key, holds no private key"
  })
  void anUnusableKeyIsExplained(String command, String why) throws Exception {
    openssl("ecparam -genkey -name prime256v1 -out plain");
    openssl(command);
    var key = directory.resolve("key");

    assertThatThrownBy(() -> PemKeyReader.privateKey(key)).hasMessageStartingWith(key + " " + why);
  }

  @Test
  void aCertificateMayBeBinaryButMustBeThere() throws Exception {
    openssl("ecparam -genkey -name prime256v1 -out key");
    openssl("req -x509 -key key -subj /CN=own -outform DER -out binary");

    assertThat(PemKeyReader.certificates(directory.resolve("binary"))).hasSize(1);
    assertThatThrownBy(() -> PemKeyReader.certificates(directory.resolve("key")))
        .hasMessageEndingWith("key holds no certificate");
    assertThatThrownBy(() -> PemKeyReader.certificates(directory.resolve("none")))
        .hasMessageEndingWith("none: no such file");
  }
}
