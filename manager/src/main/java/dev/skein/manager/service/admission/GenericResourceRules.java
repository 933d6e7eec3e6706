package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.Resources;
import java.util.HashSet;
import java.util.regex.Pattern;

/// Validates the generic resources that a task reserves.
public final class GenericResourceRules {
  private static final Pattern KIND = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_-]{0,63}");
  private static final Pattern NAME = Pattern.compile("[!-~]{1,255}");

  private GenericResourceRules() {}

  /// @throws Rejection naming the first problem
  static void check(Resources reservations) throws Rejection {
    SpecLimits.checkCount(
        reservations.getGenericResourcesCount(), "generic resources", SpecLimits.GENERIC_RESOURCES);
    var seen = new HashSet<String>();
    for (var resource : reservations.getGenericResourcesList()) {
      var wanted = checked(resource);
      if (!seen.add(wanted)) {
        throw invalid("generic resource %s is asked for twice", wanted);
      }
    }
  }

  /// Returns the kind, or `KIND=NAME` for a named resource.
  private static String checked(GenericResource resource) throws Rejection {
    var named = resource.getNamedResourceSpec();
    var counted = resource.getDiscreteResourceSpec();
    var kind = resource.hasNamedResourceSpec() ? named.getKind() : counted.getKind();
    if (!KIND.matcher(kind).matches()) {
      throw invalid("invalid kind of generic resource '%s': use letters, digits, - and _", kind);
    }
    if (!resource.hasNamedResourceSpec()) {
      if (counted.getValue() < 1) {
        throw invalid("generic resource %s=%d must be at least 1", kind, counted.getValue());
      }
      return kind;
    }
    if (!NAME.matcher(named.getValue()).matches()) {
      throw invalid("generic resource %s needs a name of 1 to 255 characters without blanks", kind);
    }
    return kind + "=" + named.getValue();
  }
}
