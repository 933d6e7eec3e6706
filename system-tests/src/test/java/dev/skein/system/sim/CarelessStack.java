package dev.skein.system.sim;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// The Compose file of a [CarelessOperator], with its override file.
final class CarelessStack {
  static final String NAME = "shop";
  static final String TARGET = "/data";
  static final String TOGETHER_LABEL = "skein.volume-together";

  private final Chance chance;
  private final List<App> apps = new ArrayList<>();

  enum Client {
    SKEIN_STACK,
    DOCKER_STACK,
    SKEIN_SERVICE
  }

  private enum Source {
    VOLUME,
    IMAGE_VOLUME,
    HOST_PATH,
    NFS_VOLUME,
    NFS_PATH
  }

  /// How the replicas of an application use its mount, and how the file declares that.
  private enum Layout {
    SINGLE_WRITER,
    TOGETHER,
    ONE_PER_NODE,
    SPREAD,
    PER_SLOT
  }

  /// One service of the file. Its mount and its layout never change.
  static final class App {
    final String id;
    private final Source source;
    private final Layout layout;
    private final String image;
    private final boolean hasMountInOverride;
    private int version = 1;
    String name;
    int replicas;
    String constraint = "";

    private App(String id, Chance chance) {
      this.id = id;
      name = NAME + "_" + id;
      source = chance.in(3) ? Source.VOLUME : chance.of(List.of(Source.values()));
      var isShare = source == Source.NFS_VOLUME || source == Source.NFS_PATH;
      if (source == Source.IMAGE_VOLUME || chance.in(2)) {
        layout = Layout.SINGLE_WRITER;
      } else {
        layout = isShare ? Layout.PER_SLOT : chance.of(List.of(Layout.values()));
      }
      image =
          chance.in(8) ? "broker" : source == Source.IMAGE_VOLUME || chance.in(2) ? "db" : "app";
      hasMountInOverride = chance.in(5);
      replicas = layout == Layout.SINGLE_WRITER ? 1 : chance.of(List.of(1, 2, 2, 3, 3));
    }

    /// The name of its volume, or the first replica's.
    String volume() {
      return NAME + "_" + id + "-data" + (layout == Layout.PER_SLOT ? "-1" : "");
    }

    /// Whether all its data is in one named volume.
    boolean hasOneVolume() {
      return source == Source.VOLUME && !isPerReplica() && !image.equals("broker");
    }

    private boolean isPerReplica() {
      return layout != Layout.SINGLE_WRITER && layout != Layout.TOGETHER;
    }

    void upgrade() {
      version++;
    }

    void rename() {
      name = NAME + "_" + id + (name.endsWith("2") ? "" : "2");
    }

    ServiceSpec toSpec(Client client, boolean withOverride) {
      var spec = ServiceSpec.newBuilder().setName(name);
      if (client == Client.DOCKER_STACK) {
        spec.putLabels("com.docker.stack.namespace", NAME);
      }
      spec.getModeBuilder().getReplicatedBuilder().setReplicas(replicas);
      spec.getUpdateConfigBuilder()
          .setParallelism(1)
          .setMonitor(Times.proto(Duration.ofSeconds(1)));
      var task = spec.getTaskTemplateBuilder();
      task.getRestartPolicyBuilder().setDelay(Times.proto(Duration.ofSeconds(1)));
      var container = task.getContainerSpecBuilder().setImage(image + ":" + version);
      if (isPerReplica()) {
        container.addEnv(DataOracle.DATA_PER_REPLICA);
      }
      if (source != Source.IMAGE_VOLUME && (withOverride || !hasMountInOverride)) {
        container.addMounts(mount());
      }
      if (withOverride && !constraint.isEmpty()) {
        task.getPlacementBuilder().addConstraints(constraint);
      }
      // Replicas that start out on one host path without a declaration share it.
      if (withOverride || (source == Source.HOST_PATH && isPerReplica())) {
        declareLayout(spec, client);
      }
      return spec.build();
    }

    private void declareLayout(ServiceSpec.Builder spec, Client client) {
      var placement = spec.getTaskTemplateBuilder().getPlacementBuilder();
      switch (layout) {
        case TOGETHER -> {
          if (client == Client.DOCKER_STACK) {
            spec.putLabels(TOGETHER_LABEL, "true");
          } else {
            spec.setVolumeTogether(true);
          }
        }
        case ONE_PER_NODE -> placement.setMaxReplicas(1);
        case SPREAD ->
            placement
                .addPreferencesBuilder()
                .getSpreadBuilder()
                .setSpreadDescriptor("node.labels.zone");
        case SINGLE_WRITER, PER_SLOT -> {}
      }
    }

    private MountSpec mount() {
      var directory = id + "-data" + (layout == Layout.PER_SLOT ? "-{{.Task.Slot}}" : "");
      var mount = MountSpec.newBuilder().setTarget(TARGET);
      switch (source) {
        case HOST_PATH -> mount.setType(MountType.MOUNT_TYPE_BIND).setSource("/srv/" + directory);
        case NFS_PATH ->
            mount
                .setType(MountType.MOUNT_TYPE_BIND)
                .setSource(SimulatedStorage.SHARE + "/" + directory);
        default -> mount.setType(MountType.MOUNT_TYPE_VOLUME).setSource(NAME + "_" + directory);
      }
      if (source == Source.NFS_VOLUME) {
        mount
            .getVolumeOptionsBuilder()
            .getDriverConfigBuilder()
            .setName("local")
            .putOptions("type", "nfs")
            .putOptions("o", "addr=nas.test")
            .putOptions("device", ":/" + directory);
      }
      return mount.build();
    }
  }

  CarelessStack(Chance chance) {
    this.chance = chance;
    for (var id : List.of("db", "files", "queue").subList(0, chance.between(1, 3))) {
      var app = new App(id, chance);
      app.constraint = chance.in(3) ? "node.labels.disk==ssd" : "";
      apps.add(app);
    }
  }

  List<App> apps() {
    return apps;
  }

  App pickApp() {
    return chance.of(apps);
  }
}
