package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RegistryLoginStore;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.value.TemplateRuntime;
import dev.skein.model.image.ImageName;
import java.io.IOException;
import java.util.List;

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

  private ImagePinning() {}

  static String image(JsonObject spec) {
    return Json.text(spec, IMAGE);
  }

  /// Changes the spec as the options say. If the registry does not tell the digest, warns and
  /// leaves the tag.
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
    } else if (given) {
      Json.object(spec, "TaskTemplate.Placement").remove("Platforms");
      if (!when.equals("never")) {
        pin(context, client, spec, image);
      }
    } else if (when.equals("always")) {
      pin(context, client, spec, tagged(image));
    }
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
      CommandContext context, EngineClient client, JsonObject spec, String image)
      throws IOException {
    JsonObject found;
    try {
      found = client.object("/distribution/" + image + "/json");
    } catch (ApiException e) {
      // The request that follows tells if this node is in no swarm.
      if (e.status() != 503) {
        context.printError(
            "WARNING: the digest of "
                + image
                + " could not be looked up, so nodes may run different versions of it: "
                + e.getMessage());
      }
      return;
    }
    Json.set(
        spec,
        IMAGE,
        ImageName.parse(image).withDigest(Json.text(found, "Descriptor.digest")).familiar());
    Json.make(spec, "TaskTemplate.Placement").add("Platforms", Json.array(found, "Platforms"));
  }
}
