package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RegistryLoginStore;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.image.ClusterImageLookup;
import dev.skein.cli.value.TemplateRuntime;
import dev.skein.model.image.FailedLookup;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.PullPolicy;
import java.io.IOException;
import java.util.List;
import java.util.Set;

/// Pins a service's image to the digest that its tag has now, and sends the user's login along.
final class ImagePinning {
  static final List<Flag> FLAGS =
      List.of(
          Flag.bool("with-registry-auth", "Pass your registry credentials to the service"),
          Flag.choice(
                  "resolve-image",
                  "When to resolve the image digest and platforms",
                  "always",
                  "changed",
                  "never")
              .byDefault("when an image is given"),
          Flag.bool("no-resolve-image", "Same as --resolve-image never"));

  private static final String IMAGE = "TaskTemplate.ContainerSpec.Image";
  private static final String PLACEMENT = "TaskTemplate.Placement";

  /// An update with no other options than these is meant to deploy a tag's new image.
  private static final Set<String> PULL_OPTIONS =
      Set.of("image", "force", "with-registry-auth", "detach", "quiet", "strict", "accept-losses");

  private ImagePinning() {}

  static String image(JsonObject spec) {
    return Json.text(spec, IMAGE);
  }

  /// Changes the spec as the options say. If the lookup fails, the service keeps the digest that it
  /// has for the same tag, or else gets the tag alone.
  ///
  /// @param before the service's image so far; "" for a new service
  static void apply(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      JsonObject spec,
      String before)
      throws IOException {
    String image = image(spec);
    // The daemon says what is wrong with a name.
    if (!TemplateRuntime.of(Json.object(spec, "TaskTemplate")).hasImage()
        || !ImageName.isValid(image)) {
      return;
    }
    if (arguments.is("with-registry-auth")) {
      sendLogin(context, client, ImageName.parse(image).host());
    }
    String when = when(arguments);
    boolean given = before.isEmpty() || arguments.has("image");
    if (when.equals("changed") && isSame(image, before)) {
      Json.set(spec, IMAGE, before);
    } else if (given && (when.equals("never") || isOnlyOnNodes(client, spec, image))) {
      Json.object(spec, PLACEMENT).remove("Platforms");
    } else if (given) {
      pin(context, arguments, client, spec, image, before);
    } else if (when.equals("always") && !isOnlyOnNodes(client, spec, tagged(image))) {
      pin(context, arguments, client, spec, tagged(image), before);
    }
  }

  /// Whether no registry may be asked for the image, and the cluster does not have it either.
  private static boolean isOnlyOnNodes(EngineClient client, JsonObject spec, String image)
      throws IOException {
    var labels = Json.pairs(spec, "TaskTemplate.ContainerSpec.Labels");
    return labels.contains(PullPolicy.LABEL + "=" + PullPolicy.NEVER)
        && (image.contains("@")
            || ClusterImageLookup.find(client, List.of(image), List.of()).getImagesCount() == 0);
  }

  private static String when(Arguments arguments) {
    if (arguments.is("no-resolve-image") && arguments.has("resolve-image")) {
      throw new UsageException("--no-resolve-image does not go with --resolve-image");
    }
    return arguments.text("resolve-image", arguments.is("no-resolve-image") ? "never" : "");
  }

  private static boolean isSame(String image, String before) {
    return image.equals(before)
        || (ImageName.isValid(before)
            && ImageName.parse(image).equals(ImageName.parse(tagged(before))));
  }

  /// The image without its digest, if it has a tag.
  private static String tagged(String image) {
    return image.replaceFirst("(:[\\w.-]+)@.*", "$1");
  }

  private static void sendLogin(CommandContext context, EngineClient client, String host)
      throws IOException {
    JsonObject login = new RegistryLoginStore(context.environment()).get(host);
    if (login.isEmpty()) {
      context.err().println("WARNING: you have no login to send; get one: skein login " + host);
    }
    client.useRegistryAuth(login);
  }

  private static void pin(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      JsonObject spec,
      String image,
      String before)
      throws IOException {
    JsonObject found;
    try {
      found = client.object("/distribution/" + image + "/json");
    } catch (ApiException e) {
      var failure = new FailedLookup(image, String.valueOf(e.getMessage()));
      if (FailedLookup.isTagOf(image, before)) {
        String kept = failure.keeps(Json.text(spec, "Name"), before);
        if (when(arguments).equals("always") || arguments.otherThan(PULL_OPTIONS) == null) {
          throw new FailureException(
              kept
                  + ". Nothing was changed; to update without a lookup, use --resolve-image"
                  + " changed");
        }
        context.printError("WARNING: " + kept);
        Json.set(spec, IMAGE, before);
        return;
      }
      if (!image(spec).equals(before)) {
        Json.object(spec, PLACEMENT).remove("Platforms");
      }
      // The request that follows tells if this node is in no swarm.
      if (e.status() != 503) {
        context.printError("WARNING: " + failure.warning());
      }
      return;
    }
    Json.set(
        spec,
        IMAGE,
        ImageName.parse(image).withDigest(Json.text(found, "Descriptor.digest")).familiar());
    Json.make(spec, PLACEMENT).add("Platforms", Json.array(found, "Platforms"));
  }
}
