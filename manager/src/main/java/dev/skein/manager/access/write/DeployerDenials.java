package dev.skein.manager.access.write;

import com.google.protobuf.Message;
import dev.skein.common.text.UserText;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.ShareKind;
import dev.skein.state.Tenant;

/// Builds the rejections for one object. Each rejection suggests a remedy.
///
/// @param subject for example `service shop_web`
record DeployerDenials(Tenant tenant, String subject) {
  /// The length limit of an error, which is sent in a header and may quote unchecked text.
  private static final int CHARACTERS_MAX = 600;

  Rejection of(String reason) {
    var line = subject + ": " + reason;
    return Rejection.forbidden(
        "%s",
        UserText.oneLine(
            line.length() > CHARACTERS_MAX ? line.substring(0, CHARACTERS_MAX) : line));
  }

  /// Returns the rejection of a setting that no share can allow.
  Rejection adminOnly(String setting) {
    return of("only an admin may set %s: ask an admin to deploy it".formatted(setting));
  }

  /// Refuses a spec that has a setting which [AllowedFields] does not list.
  void requireAllowed(Message spec) throws Rejection {
    var refused = AllowedFields.refused(spec);
    if (refused != null) {
      throw adminOnly(refused);
    }
  }

  void requireShared(ShareKind kind, String name, String reason) throws Rejection {
    if (!tenant.isShared(kind, name)) {
      throw unshared(kind, name, reason);
    }
  }

  Rejection unshared(ShareKind kind, String name, String reason) {
    var word = Principals.word(kind);
    return of(
        "the %1$s %2$s %3$s; an admin can allow it with \"skein user update %4$s --share-add %1$s:%2$s\""
            .formatted(word, name, reason, tenant.principal().getUser()));
  }
}
