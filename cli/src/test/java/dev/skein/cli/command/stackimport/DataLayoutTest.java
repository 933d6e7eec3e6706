package dev.skein.cli.command.stackimport;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.cli.command.stackimport.SourceStack.Mount;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.Json;
import dev.skein.model.volume.AnonymousVolumes;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class DataLayoutTest implements DataLayout.Machines {
  private final SourceStack stack = new SourceStack("shop", "Compose project");
  private final Map<String, Map<String, String>> paths = new HashMap<>();
  private String volumeFields = "Driver: local";
  private boolean isNode;

  DataLayoutTest() {
    stack.directory = "/srv/shop";
  }

  @Override
  public JsonObject volume(String host, String name) {
    return JsonParser.parseString("{Mountpoint: '/v/%s', %s}".formatted(name, volumeFields))
        .getAsJsonObject();
  }

  @Override
  public Map<String, String> describe(String host, String path) {
    return paths.getOrDefault(path, Map.of());
  }

  @Override
  public boolean isNode(String host) {
    return isNode;
  }

  private void bind(String path, boolean writes, String kind, long bytes) {
    var target = "/" + stack.mounts.size();
    var service = stack.entry("services", "app").json();
    if (!service.has("volumes")) {
      service.add("volumes", new JsonArray());
    }
    service
        .getAsJsonArray("volumes")
        .add(new YamlMapping().put("source", path).put("target", target).json());
    stack.mounts.add(new Mount("app", 1, "old", "", path, target, writes));
    paths.put(path, Map.of("kind", kind, "bytes", Long.toString(bytes)));
  }

  private void mount(int slot, String host, String volume) {
    stack.mounts.add(new Mount("app", slot, host, volume, "", "/data", true));
  }

  private List<String> copies() throws IOException {
    return DataLayout.of(stack, this).stream()
        .map(it -> it.path() + " " + it.place() + " " + it.destination())
        .toList();
  }

  private List<String> sources() {
    return Json.array(stack.file.json(), "services.app.volumes").asList().stream()
        .map(it -> Json.text(it, "source"))
        .toList();
  }

  @Test
  void settingsJoinTheProjectAndDataGetsTheVolumeThatTheOwnFileWouldUse() throws IOException {
    bind("/srv/shop/nginx.conf", false, "file", 100);
    bind("/srv/shop/site", false, "directory", 100);
    bind("/srv/shop/site/uploads", true, "directory", 100);
    bind("/srv/shop/films", false, "directory", 1L << 40);

    assertThat(copies())
        .containsExactly(
            "/srv/shop/nginx.conf PROJECT nginx.conf",
            "/srv/shop/films VOLUME shop_" + ConvertedStack.shippedName("films"),
            "/srv/shop/site VOLUME shop_" + ConvertedStack.shippedName("site"));
    assertThat(sources()).containsExactly("./nginx.conf", "./site", "./site/uploads", "./films");
  }

  @Test
  void writtenFilesAndThoseOfOtherOwnersGoToVolumes() throws IOException {
    bind("/srv/shop/app.db", true, "file", 100);
    bind("/srv/shop/keys", false, "directory", 100);
    paths.put("/srv/shop/keys", Map.of("kind", "directory", "bytes", "1", "private", "yes"));

    assertThat(copies())
        .containsExactly(
            "/srv/shop/app.db VOLUME shop_" + ConvertedStack.shippedName("app.db") + ".file",
            "/srv/shop/keys VOLUME shop_" + ConvertedStack.shippedName("keys"));
  }

  @Test
  void anAnonymousVolumeThatTheWayBackHasNamedIsAnonymousAgain() throws IOException {
    var name = "a".repeat(64);
    stack.entry("services", "app").put("volumes", List.of(name + ":/data"));
    stack.entry("volumes", name).put("external", true);
    mount(1, "old", name);

    assertThat(copies())
        .singleElement()
        .asString()
        .endsWith(AnonymousVolumes.name("shop_app.1", "/data"));
    assertThat(stack.file.json())
        .isEqualTo(
            JsonParser.parseString(
                "{services: {app: {volumes: [{type: volume, target: '/data'}]}}, volumes: {}}"));
  }

  @Test
  void anAnonymousVolumeOfTwoServicesStaysOne() throws IOException {
    var name = "a".repeat(64);
    for (var service : List.of("app", "web")) {
      stack
          .entry("services", service)
          .put("volumes", List.of(new YamlMapping().put("target", "/data")));
      stack.mounts.add(new Mount(service, 1, "old", name, "", "/data", true));
    }

    assertThat(copies()).containsExactly("/v/%1$s VOLUME %1$s".formatted(name));
    assertThat(sources()).containsExactly(name);
    assertThat(Json.text(stack.file.json(), "volumes." + name + ".name")).isEqualTo(name);
  }

  @Test
  void otherPathsKeepTheirNamesAndTheNodesOwnAreNotCopied() throws IOException {
    bind("/srv/shop/compose.yaml", false, "file", 1);
    bind("/srv/shopping", true, "directory", 1);
    bind("/var/run/docker.sock", true, "file", 0);
    bind("/mnt/nas", true, "directory", 1);
    paths.put("/mnt/nas", Map.of("kind", "directory", "shared", "nfs"));

    assertThat(copies())
        .containsExactly(
            "/srv/shop/compose.yaml PATH /srv/shop/compose.yaml",
            "/srv/shopping PATH /srv/shopping");
    assertThat(stack.notes).singleElement().asString().startsWith("/mnt/nas is not copied");
    isNode = true;
    assertThat(copies()).allMatch(copy -> copy.contains(" SAME_PATH "));
  }

  @Test
  void eachReplicaKeepsItsAnonymousVolumeAndAllShareTheNamedOne() throws IOException {
    mount(1, "old", "a".repeat(64));
    mount(2, "old", "b".repeat(64));
    assertThat(copies()).last().asString().endsWith(AnonymousVolumes.name("shop_app.2", "/data"));
    assertThat(stack.file.isEmpty()).isTrue();

    mount(1, "old", "shop_db");
    mount(2, "old", "shop_db");
    assertThat(copies()).hasSize(3).contains("/v/shop_db VOLUME shop_db");
    assertThat(Json.flag(stack.file.json(), "services.app.x-skein.volume_together")).isTrue();
    assertThat(stack.refusals).isEmpty();
  }

  @Test
  void replicasShareTheirVolumeEvenIfOnlyOneRuns() throws IOException {
    SourceStack.inner(stack.entry("services", "app"), "deploy").set("replicas", 2);
    mount(1, "old", "shop_db");
    copies();

    assertThat(Json.flag(stack.file.json(), "services.app.x-skein.volume_together")).isTrue();
  }

  @Test
  void aSingleWriterStopsBeforeItsSuccessorStarts() throws IOException {
    var deploy = SourceStack.inner(stack.entry("services", "app"), "deploy");
    var update = SourceStack.inner(deploy, "update_config").put("order", "start-first");
    mount(1, "old", "shop_db");
    copies();

    assertThat(Json.text(update.json(), "order")).isEqualTo("stop-first");
    assertThat(stack.notes).singleElement().asString().contains("app gets the order stop-first");
  }

  @Test
  void twoMachinesDataOfOneNameAndPluginsAreRefused() throws IOException {
    mount(1, "old", "shop_db");
    mount(2, "older", "shop_db");
    var _ = copies();
    assertThat(stack.refusals)
        .singleElement()
        .asString()
        .contains("has separate data on old and older");

    volumeFields = "Driver: rexray";
    assertThat(copies()).isEmpty();
    assertThat(stack.refusals).last().asString().contains("has the driver rexray");
  }

  @Test
  void anExternalVolumeOnAServerGetsItsOptionsInsteadOfAnEmptyLocalOne() throws IOException {
    volumeFields = "Driver: local, Options: {type: nfs, device: ':/export'}";
    stack.entry("volumes", "files").put("external", true);
    mount(1, "old", "files");

    assertThat(copies()).isEmpty();
    assertThat(Json.at(stack.file.json(), "volumes.files"))
        .isEqualTo(
            JsonParser.parseString("{name: files, driver_opts: {type: nfs, device: ':/export'}}"));
  }
}
