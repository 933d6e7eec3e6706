package dev.skein.worker.vm;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class UefiVariablesTest {
  private static final int BYTES = 1024;
  private static final byte[] TEMPLATE = flash("PK=key", "BootOrder=0");

  /// A store with variables of the form `NAME=DATA`. A leading `-` marks a deleted one.
  private static byte[] flash(String... variables) {
    var content = new byte[BYTES];
    Arrays.fill(content, (byte) 0xff);
    var flash = ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
    flash.putInt(88, BYTES - 72).position(100);
    for (var variable : variables) {
      var parts = variable.replace("-", "").split("=", 2);
      var name = (parts[0] + "\0").getBytes(UTF_16LE);
      var data = parts[1].getBytes(UTF_8);
      flash.putShort((short) 0x55aa).put((byte) (variable.startsWith("-") ? 0x3c : 0x3f));
      flash.put(new byte[33]).putInt(name.length).putInt(data.length).put(new byte[16]);
      flash.put(name).put(data).position(Math.ceilDiv(flash.position(), 4) * 4);
    }
    return content;
  }

  @Test
  void onlyTheLiveBootEntriesAreTakenOver() {
    var other = flash("-Boot0001=old", "PK=own", "Boot000A=debian", "MokList=x", "BootOrder=A");

    assertThat(UefiVariables.withBootEntries(TEMPLATE, other))
        .isEqualTo(flash("PK=key", "-BootOrder=0", "Boot000A=debian", "BootOrder=A"));
  }

  @Test
  void theTemplateStaysAsItIsIfThereAreNoEntriesOrTooMany() {
    assertThat(UefiVariables.withBootEntries(TEMPLATE, new byte[0])).isEqualTo(TEMPLATE);
    assertThat(UefiVariables.withBootEntries(TEMPLATE, flash("Boot0001=" + "x".repeat(800))))
        .isEqualTo(TEMPLATE);
  }

  @Test
  void noDamageOfTheOtherVariablesReachesTheKeys() {
    var random = new Random(1);
    for (var round = 0; round < 20_000; round++) {
      var other = flash("Boot0001=debian", "PK=own", "BootOrder=1");
      for (var changes = random.nextInt(8); changes > 0; changes--) {
        other[random.nextInt(72, 350)] = (byte) random.nextInt();
      }
      var cut = Arrays.copyOf(other, random.nextBoolean() ? BYTES : random.nextInt(350));

      var result = UefiVariables.withBootEntries(TEMPLATE, cut);

      assertThat(result).hasSize(BYTES).startsWith(Arrays.copyOf(TEMPLATE, 172));
    }
  }
}
