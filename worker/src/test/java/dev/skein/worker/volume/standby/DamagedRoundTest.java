package dev.skein.worker.volume.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.protobuf.ByteString;
import dev.skein.host.file.FileTree;
import dev.skein.proto.v1.RoundEntry;
import dev.skein.proto.v1.RoundFile;
import dev.skein.proto.v1.RoundOffer;
import dev.skein.proto.v1.RoundRange;
import dev.skein.proto.v1.RoundRecord;
import dev.skein.proto.v1.RoundRequest;
import dev.skein.proto.v1.RoundResult;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The target gets streams that no sound source writes.
class DamagedRoundTest {
  private static final int DIRECTORY = 0040755;
  private static final int REGULAR = 0100644;
  private static final int LINK = 0120777;

  @TempDir Path directory;
  private RoundLab lab;

  @BeforeEach
  void makeStandby() throws Exception {
    lab = new RoundLab(directory, directory);
    Files.writeString(lab.file("table"), "rows");
    lab.round();
  }

  private static RoundRecord entry(String path, int mode) {
    var entry = RoundEntry.newBuilder().setPath(path.replace('|', '\0')).setId(-1).setMode(mode);
    return RoundRecord.newBuilder().setEntry(entry).build();
  }

  private static RoundRecord link(String path, Path target) {
    var record = entry(path, LINK).toBuilder();
    record.getEntryBuilder().setLinkTarget(target.toString());
    return record.build();
  }

  private static RoundRecord removed(String path) {
    return RoundRecord.newBuilder().setRemoved(path.replace('|', '\0')).build();
  }

  private static RoundRecord file(long size) {
    return RoundRecord.newBuilder().setFile(RoundFile.newBuilder().setId(-1).setSize(size)).build();
  }

  private static byte[] stream(RoundRecord... records) throws IOException {
    var bytes = new ByteArrayOutputStream();
    var out = new RecordWriter(bytes);
    out.send(RoundRecord.newBuilder().setOffer(RoundOffer.getDefaultInstance()));
    for (var record : records) {
      out.write(record);
    }
    var result = RoundResult.newBuilder().setVersion(RecordReader.VERSION).setIndex(7);
    out.send(RoundRecord.newBuilder().setEnd(result));
    return bytes.toByteArray();
  }

  private void fetch(byte[] stream) throws IOException {
    var in = new ByteArrayInputStream(stream);
    lab.copy.fetch(RoundLab.NAMES, lab.plan, in, OutputStream.nullOutputStream(), _ -> {});
  }

  private void assertRefused(String reason, byte[] stream) throws IOException {
    assertThatIOException().isThrownBy(() -> fetch(stream)).withMessageContaining(reason);
    lab.copy.commit();
    lab.copy.apply();
    assertThat(lab.copy.round().getNumber()).isEqualTo(1);
    assertThat(lab.copied("table")).hasContent("rows");
  }

  @Test
  void noStreamWithAWrongOrMissingByteIsTaken() throws Exception {
    var good = stream(file(5), entry("db|_data|new", REGULAR), removed("db|_data|table"));
    var random = new Random(1);
    for (var i = 0; i < good.length; i += 1 + random.nextInt(7)) {
      var wrong = good.clone();
      wrong[i] ^= (byte) (1 << random.nextInt(8));
      assertRefused("round", wrong);
      assertRefused("broken the round off", Arrays.copyOf(good, i));
    }

    fetch(good);
    lab.copy.commit();
    lab.copy.apply();
    assertThat(lab.copied("new")).hasSize(5);
    assertThat(lab.copied("table")).doesNotExist();
  }

  @Test
  void aPathMustStayInAVolume() throws Exception {
    var tooLong = "db|_data|" + "x".repeat(256);
    for (var path :
        List.of(
            "", "..", "other", "db|seal", "db|_data|..", "db|_data|../..", "db|_data|", tooLong)) {
      assertRefused("leads out", stream(entry(path, DIRECTORY)));
      assertRefused("leads out", stream(removed(path)));
    }
    var tooDeep = "db|_data" + "|d".repeat(VolumeScanner.DEPTH_MAX - 1);
    assertRefused("leads out", stream(entry(tooDeep, DIRECTORY)));
  }

  @Test
  void aVolumesOwnPartsAreNoLinks() throws Exception {
    assertRefused("lacks its directory", stream(link("db", directory)));
    assertRefused("lacks its directory", stream(link("db|_data", directory)));
    assertRefused("lacks its directory", stream(removed("db|_data")));
    assertRefused("is no file", stream(link("db|volume", directory)));
  }

  @Test
  void aLinkInTheCopyIsNotFollowed() throws Exception {
    var outside = Files.createDirectory(directory.resolve("outside"));
    var kept = Files.createFile(outside.resolve("kept"));
    fetch(
        stream(
            link("db|_data|link", outside),
            removed("db|_data|link|kept"),
            entry("db|_data|link|made", DIRECTORY)));
    lab.copy.commit();

    assertThatIOException().isThrownBy(lab.copy::apply).withMessageContaining("link/made");
    assertThat(FileTree.list(outside)).containsExactly(kept);
  }

  @Test
  void whatCouldNotBeAppliedIsRefusedBeforeTheCommit() throws Exception {
    var zeros = RoundRecord.newBuilder().setZeros(RoundRange.newBuilder().setLength(-1)).build();
    var huge = entry("db|_data", DIRECTORY).toBuilder();
    huge.getEntryBuilder().putAttributes("user.huge", ByteString.copyFrom(new byte[70_000]));
    var timeless = entry("db|_data", DIRECTORY).toBuilder();
    timeless.getEntryBuilder().getMtimeBuilder().setSeconds(Long.MAX_VALUE);

    assertRefused("beyond", stream(RoundRecord.newBuilder().setPages(0).build()));
    assertRefused("beyond", stream(file(5), RoundRecord.newBuilder().setPages(8192).build()));
    assertRefused("beyond", stream(file(5), zeros));
    assertRefused("beyond", stream(file(-1)));
    assertRefused("content is missing", stream(entry("db|_data|new", REGULAR)));
    assertRefused("cannot store db/_data", stream(huge.build()));
    assertRefused("cannot store db/_data", stream(timeless.build()));
  }

  @Test
  void aFileThatOutgrowsTheStandbysFileSystemIsRefusedBeforeTheCommit() throws Exception {
    assumeTrue(Files.getFileStore(directory).type().equals("ext4"), "needs ext4's limit");
    var id = (long) Files.getAttribute(lab.file("table"), "unix:ino");
    var grown = RoundFile.newBuilder().setId(id).setSize(1L << 60);

    assertRefused("no room for a file", stream(RoundRecord.newBuilder().setFile(grown).build()));
    fetch(stream(RoundRecord.newBuilder().setFile(grown.setSize(1L << 40)).build()));
  }

  @Test
  void theSourceNamesAVersionThatItDoesNotSpeak() throws Exception {
    var request = new ByteArrayOutputStream();
    new RecordWriter(request)
        .send(RoundRecord.newBuilder().setRequest(RoundRequest.newBuilder().setVersion(2)));
    var answer = new ByteArrayOutputStream();
    var sender = new RoundSender(lab.volumes, RoundLab.NAMES, lab.spool, InstantSource.system());

    assertThatIOException()
        .isThrownBy(
            () -> sender.serveSealed(new ByteArrayInputStream(request.toByteArray()), answer));
    assertRefused("speaks version 2 of rounds, and the owner version 1", answer.toByteArray());
  }
}
