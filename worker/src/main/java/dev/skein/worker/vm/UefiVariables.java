package dev.skein.worker.vm;

import static java.nio.charset.StandardCharsets.UTF_16LE;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/// The flash memory in which OVMF keeps UEFI's variables, by EDK II's `VariableFormat.h`. A guest
/// can write anything to it. Pure.
final class UefiVariables {
  static final int BYTES_MAX = 4 << 20;

  /// The store's header follows the firmware volume's, and has the store's size.
  private static final int STORE = 72;

  private static final int STORE_SIZE = STORE + 16;
  private static final int FIRST_VARIABLE = STORE + 28;

  // The offsets in a variable. Its name and then its data follow its header.
  private static final int STATE = 2;
  private static final int NAME_SIZE = 36;
  private static final int DATA_SIZE = 40;
  private static final int NAME = 60;

  private static final short START = 0x55aa;
  private static final byte ADDED = 0x3f;
  private static final byte DELETED = 0x3c;

  /// @param bootEntries the variables `Boot####` and `BootOrder`, as views of the flash
  /// @param free the room after the last variable
  private record Store(List<ByteBuffer> bootEntries, ByteBuffer free) {}

  private UefiVariables() {}

  /// Returns the name of the file with a VM's variables.
  static String file(boolean secureBoot) {
    return secureBoot ? "uefi-secure-variables.raw" : "uefi-variables.raw";
  }

  /// Returns the template with the boot entries of other variables in place of its own, or
  /// unchanged if there are none or too many. Without its entry, an installed system may not boot.
  static byte[] withBootEntries(byte[] template, byte[] other) {
    var result = template.clone();
    var store = read(result);
    var entries = read(other).bootEntries;
    var bytes = entries.stream().mapToInt(ByteBuffer::remaining).sum();
    if (bytes > 0 && bytes <= store.free.remaining()) {
      store.bootEntries.forEach(entry -> entry.put(STATE, DELETED));
      entries.forEach(store.free::put);
    }
    return result;
  }

  /// Reads variables up to the first that is damaged.
  private static Store read(byte[] content) {
    var flash = ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
    var entries = new ArrayList<ByteBuffer>();
    if (content.length < FIRST_VARIABLE) {
      return new Store(entries, flash.limit(0));
    }
    var end = Math.clamp((long) STORE + flash.getInt(STORE_SIZE), FIRST_VARIABLE, content.length);
    var at = FIRST_VARIABLE;
    while (at + NAME <= end && flash.getShort(at) == START) {
      var nameBytes = Integer.toUnsignedLong(flash.getInt(at + NAME_SIZE));
      var dataBytes = Integer.toUnsignedLong(flash.getInt(at + DATA_SIZE));
      var bytes = Math.ceilDiv(NAME + nameBytes + dataBytes, 4) * 4;
      if (bytes > end - at) {
        break;
      }
      var name = new String(content, at + NAME, (int) nameBytes, UTF_16LE);
      if (content[at + STATE] == ADDED && name.matches("Boot([0-9A-F]{4}|Order)\0")) {
        entries.add(flash.slice(at, (int) bytes));
      }
      at += (int) bytes;
    }
    return new Store(entries, flash.slice(at, end - at));
  }
}
