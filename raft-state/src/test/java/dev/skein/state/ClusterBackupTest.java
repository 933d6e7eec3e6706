package dev.skein.state;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.state.seal.Passphrase;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class ClusterBackupTest {
  private static final String PASSPHRASE = "correct horse battery";
  private static final int HEADERS_BYTES = 41 + 30;
  private static final int CHUNK_BYTES = (64 << 10) + 16;
  private static final ClusterBackup BACKUP = ClusterBackup.of(state(), Instant.EPOCH);
  private static byte[] file = new byte[0];

  private static ClusterState state() {
    var service = Fixtures.service("s", "telltale").toBuilder();
    service.getSpecBuilder().putLabels("filler", "x".repeat(3 * CHUNK_BYTES));
    return Fixtures.applied(
        ClusterState.empty(),
        ChangeSets.create(Fixtures.cluster("c")),
        ChangeSets.create(service.build()));
  }

  @BeforeAll
  static void write() throws IOException {
    file = written(BACKUP);
  }

  private static byte[] written(ClusterBackup backup) throws IOException {
    var out = new ByteArrayOutputStream();
    backup.write(out, new Passphrase((PASSPHRASE + "\r\n").getBytes(UTF_8)), new SecureRandom());
    return out.toByteArray();
  }

  private static void refused(byte[] bytes, String passphrase, String reason) {
    assertThatThrownBy(() ->
            ClusterBackup.verify(
                new ByteArrayInputStream(bytes), new Passphrase(passphrase.getBytes(UTF_8))))
        .isInstanceOf(IOException.class)
        .hasMessageContaining(reason);
  }

  @Test
  void onlyThePassphraseBringsTheStateBack() throws IOException {
    var read =
        ClusterBackup.read(
            new ByteArrayInputStream(file), new Passphrase(PASSPHRASE.getBytes(UTF_8)));

    assertThat(read.info()).isEqualTo(BACKUP.info());
    assertThat(SnapshotCodec.digest(read.state())).isEqualTo(SnapshotCodec.digest(BACKUP.state()));
    assertThat(new String(file, ISO_8859_1)).doesNotContain("telltale");
    refused(file, "incorrect horse", "passphrase is wrong");
    refused(file, "eleven char\n", "12 to 1024");
  }

  @Test
  void aTruncatedOrAlteredFileIsRefused() {
    refused(new byte[0], PASSPHRASE, "not a backup");
    refused(Arrays.copyOf(file, 20), PASSPHRASE, "truncated");
    refused(Arrays.copyOf(file, HEADERS_BYTES + 2 * CHUNK_BYTES), PASSPHRASE, "truncated");
    var altered = file.clone();
    altered[altered.length - 1] ^= 1;
    refused(altered, PASSPHRASE, "altered");
  }

  @Test
  void aBackupOfANewerProgramAsksForAnUpdate() throws IOException {
    var info = BACKUP.info().toBuilder().setFeatureLevel(FeatureLevels.PROGRAM + 1).build();
    refused(written(new ClusterBackup(info, BACKUP.state())), PASSPHRASE, "update skein");
    var newer = file.clone();
    newer[8]++;
    refused(newer, PASSPHRASE, "update skein");
  }

  @Test
  void aByteOrderMarkIsNoPartOfAPassphrase() throws IOException {
    var out = new ByteArrayOutputStream();
    var saved = ("\uFEFF" + PASSPHRASE + "\r\n").getBytes(StandardCharsets.UTF_16LE);
    BACKUP.write(out, new Passphrase(saved), new SecureRandom());
    var typed = new Passphrase(PASSPHRASE.getBytes(UTF_8));
    assertThat(ClusterBackup.verify(new ByteArrayInputStream(out.toByteArray()), typed))
        .isEqualTo(BACKUP.info());
    refused(file, "\uFEFFten chars.", "12 to 1024");
  }

  @Test
  void aBackupWhosePassphraseBeganWithAByteOrderMarkOpensWithAndWithoutIt() throws IOException {
    // Only the first mark is dropped, so this seals as c23cf14b did with one mark.
    var out = new ByteArrayOutputStream();
    BACKUP.write(out, new Passphrase("\uFEFF\uFEFFten chars.".getBytes(UTF_8)), new SecureRandom());
    for (var given : List.of("\uFEFFten chars.\n", "ten chars.")) {
      var passphrase = Passphrase.existing(given.getBytes(UTF_8));
      assertThat(ClusterBackup.verify(new ByteArrayInputStream(out.toByteArray()), passphrase))
          .isEqualTo(BACKUP.info());
    }
  }
}
