package dev.skein.model.alert;

/// The names of alert channels. An invalid name is never quoted or recorded, because it may be a
/// channel's secret URL in the wrong place.
public final class ChannelNames {
  public static final String INVALID =
      "invalid channel name: use 1 to 64 of a-z, A-Z, 0-9, '-', '_' and '.', with a letter or digit"
          + " first";

  private ChannelNames() {}

  public static boolean isValid(String name) {
    return name.matches("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,63}");
  }
}
