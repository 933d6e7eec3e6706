package dev.skein.manager.admission;

import static dev.skein.manager.rpc.Rejection.exhausted;
import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.KindRules;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.query.ClusterSecrets;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.route.admission.RouteSecretRules;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.OfflineSpecCheck;
import dev.skein.manager.service.admission.SecretVariableRules;
import dev.skein.manager.service.admission.ServiceAdmission;
import dev.skein.manager.stack.state.GeneratedSecrets;
import dev.skein.manager.stack.state.ReplacedSecrets;
import dev.skein.manager.volume.admission.RepositoryAdmission;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.StateLimits;
import dev.skein.template.Template;
import dev.skein.template.TemplateException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Validates changes to configs or to secrets. Other data makes a new version: an object with its
/// own id that takes over the name. Services refer to ids, so a rollback gets the former data.
///
/// @param dataBytes data must be smaller
record ConfigAdmission(Kind<Config> kind, int dataBytes) implements KindRules<Config> {
  // The sizes are SwarmKit's.
  static final ConfigAdmission CONFIGS =
      new ConfigAdmission(Kinds.CONFIG, OfflineSpecCheck.CONFIG_BYTES);
  static final ConfigAdmission SECRETS =
      new ConfigAdmission(Kinds.SECRET, OfflineSpecCheck.SECRET_BYTES);

  /// Maximum size of all objects of the kind. Each manager keeps them in memory, and a list of them
  /// is one answer.
  private static final long BYTES_OF_ALL = 16L << 20;

  /// SwarmKit's pattern.
  private static final Pattern NAME =
      Pattern.compile("[a-zA-Z0-9](?:[a-zA-Z0-9_.-]{0,62}[a-zA-Z0-9])?");

  private static final int USERS_SHOWN = 10;

  @Override
  public AdmissionResult create(ClusterState state, Config asked, String id) throws Rejection {
    return AdmissionResult.of(id, creation(state, asked.getSpec(), Config.newBuilder().setId(id)));
  }

  private Change creation(ClusterState state, ConfigSpec spec, Config.Builder version)
      throws Rejection {
    if (spec.getGenerate() && (!kind.equals(Kinds.SECRET) || spec.getData().isEmpty())) {
      throw invalid(
          "%s %s can't be generated: only a stack's deployment generates values, and only for"
              + " secrets",
          kind, spec.getName());
    }
    if (!NAME.matcher(spec.getName()).matches()) {
      throw invalid(
          "invalid %s name '%s': use 1 to 64 of a-z, A-Z, 0-9, '-', '_' and '.', with a letter"
              + " or digit at both ends",
          kind, spec.getName());
    }
    if (spec.getData().isEmpty() || spec.getData().size() >= dataBytes) {
      throw invalid(
          "%s data must be larger than 0 and less than %d bytes, not %d",
          kind, dataBytes, spec.getData().size());
    }
    SpecLimits.checkLabels(kind.toString(), spec.getLabelsMap());
    if (spec.hasTemplating()) {
      checkTemplate(spec);
    }
    if (sealsBackups(state, spec)) {
      ClusterBackupRules.checkPassphrase(spec);
    }
    var config = version.setSpec(spec).build();
    checkRoom(state, 1, config.getSerializedSize());
    return ChangeSets.create(kind, config);
  }

  private void checkTemplate(ConfigSpec spec) throws Rejection {
    if (!spec.getTemplating().getName().equals("golang")) {
      throw invalid("unknown template driver '%s': use golang", spec.getTemplating().getName());
    }
    if (!spec.getData().isValidUtf8()) {
      throw invalid("%s %s is no valid template: it is not UTF-8", kind, spec.getName());
    }
    UnaryOperator<String> any = UnaryOperator.identity();
    try {
      var _ =
          Template.parse(
              spec.getData().toStringUtf8(),
              true,
              Map.of("secret", any, "config", any, "env", any));
    } catch (TemplateException e) {
      // The reason quotes the template.
      throw invalid(
          "%s %s is no valid template%s",
          kind,
          spec.getName(),
          kind.equals(Kinds.SECRET) ? " in line " + e.line() : ": " + e.getMessage());
    }
  }

  /// Changes the labels, or makes a new version. A spec without data keeps the data.
  @Override
  public AdmissionResult update(ClusterState state, Mutation.UpdateObject update) throws Rejection {
    var config = latest(state, update.request().getRef());
    var asked = kind.in(update.request().getObject());
    var version = config.getVersion();
    Mutation.requireVersion(asked.hasVersion(), asked.getVersion(), version.getIndex(), version);
    var before = config.getSpec();
    var isKept =
        update.request().getFromFile()
            && ReplacedSecrets.isReplaced(config, asked.getSpec().getData());
    var data =
        asked.getSpec().getData().isEmpty() || isKept
            ? before.getData()
            : asked.getSpec().getData();
    // Only a deployment changes `generate`, and Docker's client doesn't send it back.
    var spec = asked.getSpec().toBuilder().setData(data).setGenerate(before.getGenerate()).build();
    if (!spec.getName().equals(before.getName())) {
      throw invalid("%s %s can't be renamed: create another one", kind, before.getName());
    }
    var relabelled = before.toBuilder().clearLabels().putAllLabels(spec.getLabelsMap()).build();
    if (!spec.equals(relabelled)) {
      return rotate(state, config, spec, update);
    }
    SpecLimits.checkLabels(kind.toString(), spec.getLabelsMap());
    var updated = config.toBuilder().setSpec(spec).build();
    checkRoom(state, 0, updated.getSerializedSize() - config.getSerializedSize());
    return new AdmissionResult(
        config.getId(),
        List.of(ChangeSets.update(kind, updated)),
        isKept ? List.of(ReplacedSecrets.note(config)) : List.of());
  }

  /// Makes the new version and updates its users, all or nothing.
  private AdmissionResult rotate(
      ClusterState state, Config config, ConfigSpec spec, Mutation.UpdateObject update)
      throws Rejection {
    var changes = new ArrayList<Change>();
    changes.add(
        ChangeSets.update(kind, config.toBuilder().clearSpec().setSuperseded(true).build()));
    var replaced =
        kind.equals(Kinds.SECRET) && !update.request().getFromFile()
            ? ReplacedSecrets.digestsAfter(state, config)
            : List.<Long>of();
    var version = Config.newBuilder().setId(update.id()).addAllReplacedDigests(replaced);
    changes.add(creation(state, spec, GeneratedSecrets.keepDataRecords(config, version)));
    if (kind.equals(Kinds.SECRET)) {
      RouteSecretRules.checkVersion(state, spec, update.now());
      RepositoryAdmission.checkVersion(state, spec);
    }
    var versions = versions(state, config);
    var users = services(state).filter(service -> uses(service.getSpec(), versions)).toList();
    var next = Config.newBuilder().setSpec(spec).build();
    for (var user : users) {
      var task = FileReference.redirect(user.getSpec().getTaskTemplate(), versions, update.id());
      SecretVariableRules.checkValues(
          user.getSpec().getName(),
          task,
          id -> id.equals(update.id()) ? next : state.objects(Kinds.SECRET).get(id));
      changes.add(ChangeSets.update(ServiceAdmission.rotated(state, user, task, update.now())));
    }
    if (ChangeSets.of(update.now(), changes).getSerializedSize() > StateLimits.BYTES_PER_SET) {
      throw exhausted(
          "%s %s and its %d services are too large for one change: create another one, and update"
              + " the services one by one",
          kind, spec.getName(), users.size());
    }
    return new AdmissionResult(update.id(), changes, List.of());
  }

  /// Removes all versions. An update under way may still roll back to them.
  @Override
  public AdmissionResult remove(ClusterState state, String ref) throws Rejection {
    var config = latest(state, ref);
    var settings = ClusterSecrets.users(state, config.getSpec().getName());
    if (kind.equals(Kinds.SECRET) && settings != null) {
      throw invalid("secret '%s' is in use by %s", config.getSpec().getName(), settings);
    }
    var repository = BackupRepositories.using(state, config.getSpec().getName());
    if (kind.equals(Kinds.SECRET) && repository != null) {
      throw invalid(
          "secret '%s' is in use by the repository %s",
          config.getSpec().getName(), repository.getSpec().getName());
    }
    var versions = versions(state, config);
    Predicate<ServiceSpec> needs =
        spec ->
            uses(spec, versions)
                || (kind.equals(Kinds.SECRET)
                    && RouteSecretRules.uses(spec, config.getSpec().getName()));
    var users =
        services(state)
            .filter(service ->
                needs.test(service.getSpec())
                    || (needs.test(service.getPreviousSpec())
                        && ServiceAdmission.isUnderWay(state, service)))
            .map(service -> service.getSpec().getName())
            .sorted()
            .limit(USERS_SHOWN)
            .toList();
    if (!users.isEmpty()) {
      throw invalid(
          "%s '%s' is in use by the following service%s: %s",
          kind, config.getSpec().getName(), users.size() == 1 ? "" : "s", String.join(", ", users));
    }
    var changes =
        versions.stream()
            .map(id ->
                id.equals(config.getId())
                    ? ChangeSets.remove(kind, id, config.getVersion())
                    : ChangeSets.remove(kind, id));
    return new AdmissionResult(config.getId(), changes.toList(), List.of())
        .withLosses(ChangeReview.ofSecretRemoval(state, config));
  }

  private boolean sealsBackups(ClusterState state, ConfigSpec spec) {
    var cluster = state.cluster();
    return kind.equals(Kinds.SECRET)
        && cluster != null
        && cluster.getSpec().getBackup().getSecret().equalsIgnoreCase(spec.getName());
  }

  private Config latest(ClusterState state, String ref) throws Rejection {
    var config = ObjectLookup.object(state, kind, ref);
    if (config.getSuperseded()) {
      throw precondition(
          "%s is a former version of %s %s: use the name", ref, kind, config.getSpec().getName());
    }
    return config;
  }

  private Set<String> versions(ClusterState state, Config latest) {
    return state.objects(kind).values().stream()
        .filter(each -> each.getSpec().getName().equals(latest.getSpec().getName()))
        .map(Config::getId)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static Stream<Service> services(ClusterState state) {
    return state.services().values().stream().filter(service -> !service.getPendingDelete());
  }

  private static boolean uses(ServiceSpec spec, Set<String> ids) {
    return FileReference.of(spec.getTaskTemplate()).stream()
        .anyMatch(each -> ids.contains(each.id()));
  }

  private void checkRoom(ClusterState state, int more, int bytesMore) throws Rejection {
    var present = state.objects(kind);
    var bytes = present.values().stream().mapToLong(Config::getSerializedSize).sum();
    if (present.size() + more > StateLimits.CONFIGS
        || (bytesMore > 0 && bytes + bytesMore > BYTES_OF_ALL)) {
      throw exhausted(
          "the cluster has %d %ss of %d bytes, and may have %d of %d: remove some first",
          present.size(), kind, bytes, StateLimits.CONFIGS, BYTES_OF_ALL);
    }
  }
}
