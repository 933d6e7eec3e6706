package dev.skein.model.vm;

import dev.skein.common.text.UserText;
import dev.skein.model.network.Lans;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/// The UUID and MAC addresses of the machine from which an image was made, which its labels carry.
///
/// @param uuid as the guest reads it from SMBIOS, in lower case; or ""
/// @param macs in the order of the cards, with "" for a card whose address is unknown
public record ImageIdentity(String uuid, List<String> macs) {
  public static final ImageIdentity NONE = new ImageIdentity("", List.of());

  private static final String UUID_LABEL = Vms.LABEL + "uuid";
  private static final String MACS_LABEL = Vms.LABEL + "mac-addresses";

  /// Throws [IllegalArgumentException] for an invalid label.
  public static ImageIdentity of(Map<String, String> labels) {
    var uuid = labels.getOrDefault(UUID_LABEL, "").toLowerCase(Locale.ROOT);
    if (!uuid.isEmpty() && !isUuid(uuid)) {
      throw new IllegalArgumentException(
          "the image's label %s must be a UUID like 564d5e1c-7a30-4b52-9c1e-0b6f3d2a8e47"
              .formatted(UUID_LABEL));
    }
    var macs = new ArrayList<String>();
    var listed = labels.getOrDefault(MACS_LABEL, "");
    for (var mac : listed.isEmpty() ? new String[0] : listed.split(",", -1)) {
      try {
        macs.add(mac.isEmpty() ? "" : Lans.mac(mac));
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException(
            "the image's label %s has an %.200s"
                .formatted(MACS_LABEL, UserText.oneLine(String.valueOf(e.getMessage()))),
            e);
      }
    }
    return new ImageIdentity(uuid, List.copyOf(macs));
  }

  /// Whether the text is a UUID in lower case.
  public static boolean isUuid(String text) {
    return text.matches("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");
  }

  /// The address of the card with this number, or "".
  public String mac(int card) {
    return card < macs.size() ? macs.get(card) : "";
  }

  /// The reverse of [#of].
  public Map<String, String> labels() {
    var labels = new TreeMap<>(Map.of(UUID_LABEL, uuid, MACS_LABEL, String.join(",", macs)));
    labels.values().removeIf(value -> value.matches(",*"));
    return labels;
  }
}
