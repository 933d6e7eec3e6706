package dev.skein.manager.access.read;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.MapEntry;
import com.google.protobuf.Message;
import dev.skein.host.log.SecretScrubber;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.state.Kinds;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Copies messages without their secrets, for support bundles and for viewers. Numbers, times and
/// enums stay. Texts and bytes stay only if they are listed here, so a new field is withheld until
/// somebody decides otherwise.
///
/// Thread-safe.
public final class Redaction {
  /// The placeholder that a viewer reads in place of a value.
  public static final String HIDDEN = "<hidden>";

  /// The fields with ids, names and addresses. Each line has a message and its fields. Every kind
  /// of object shows its id and its name.
  static final Set<String> SHOWN =
      fields(
          """
          AlertChannelSpec receiver
          AlertChannelStatus error
          AlertMessage id cluster
          AlertMute subject
          ApiSettings names route
          BackupConfig schedule directory secret repository
          BackupStatus file node
          Blob digest
          Capability name
          Cluster default_addr_pool
          ConfigReference config_id config_name
          ContainerNetwork container_id target names
          ContainerSpec image hostname dir user groups stop_signal capability_add capability_drop
          ContainerStatus container_id
          Dependency service
          DeploymentMark stack_id
          DeploymentTags repository tags
          DiscreteGenericResource kind
          DriverConfig name
          EngineDescription engine_version
          FileTarget name uid gid
          FloatingHolder address node_id node_name
          FloatingSettings address job
          GitCommit id
          Image tags media_type build_inputs
          ImageHolder node_id
          Ipam driver
          IpamConfig subnet ip_range gateway
          LocalNodeInfo node_id node_addr cluster_id
          LogSettings forward
          ManagerReplacement former_node_id successor_node_id
          ManagerStatus addr raft_addr raft_id
          MountSpec source target
          Move task_id service_id from_node_id to_node_id volumes
          NamespaceOwners network pid ipc
          NetworkAttachment network_id addresses
          NetworkAttachmentConfig target aliases ipv4_address ipv6_address
          NetworkSpec driver
          NodeChecks silent_peers lossy_peers
          NodeDescription hostname data_path_addr
          NodeFloating address
          NodeHost networks
          NodePort protocol address id
          NodeStatus addr
          OidcSettings issuer client_id client_secret groups_claim scope
          Ownership stacks node_ids
          Placement constraints
          Platform architecture os
          PortConfig name task_addr host_addr
          Problem id kind name caused_by service
          Rearrangement id emptied_node_ids
          Reboot id node_ids node_id
          Redeployment user
          RemoteManager node_id addr
          RepositorySpec password_secret keys_secret
          Route host path certificate_secret sticky_cookie allow basic_auth_secret cors
          RouteForwardAuth address headers sign_in
          RouteHeader name
          RouteMaintenance page_secret allow
          RouteRedirect to
          RoutingConfig trusted_proxies
          Schedule expression timezone
          SecretReference secret_id secret_name
          SecretVariable name secret_id secret_name
          ServiceSpec aliases workload_group
          Share name
          SingletonLease service_name task_id node_id
          SlotIdentity node_id hostname
          SpreadPreference spread_descriptor
          StackDefinition untouched
          StackCopy stopped
          DataFrom stack
          CopyOrigin stack hosts ports networks
          StackRevision definition_id removals failed_task_id user
          StackRevert job_ids
          StackServiceStatus name failed_task_id
          Task service_id node_id moved_from migration_id standby_for
          TaskSpec runtime
          Token user_id user parent_id
          Ulimit name
          Upgrade id digest version
          UpgradeBaseline task_ids capabilities
          UpgradeStep node_id version
          UserSpec stacks route_hosts
          VirtualIp network_id addr
          VmSpec machine_type cpu_model pci_devices card_names
          VmSupport qemu_version machine_types cpu_models cpu_flags
          VolumeBackupConfig repository schedule timezone include exclude
          VolumeClaim service volume
          NextStandby id node_id base_id
          VolumeJob base_id predates disk checkpoint_node_id
          VolumeJob volumes source_node_id target_node_id origin backup_service task_id
          VolumeOptions seed_image
          ProjectBind path service
          VolumeSnapshot id volume node replicas swarm repository stack deployer_ids
          VolumeRename from to service_ids
          """
              + idsAndNames());

  /// The fields with Skein's own sentences, which are scrubbed as they may quote a withheld value.
  static final Set<String> SCRUBBED =
      fields(
          """
          AutoscaleStatus message
          BackupStatus error
          Capability reason
          ContainerAttachment refusal
          ImageHolder error
          LocalNodeInfo error
          ManagerReplacement error
          Node manager_problem
          NodeCondition message
          NodeFloating refusal
          NodeStatus message
          Problem text cause repair
          ProxyOutage reason
          Rearrangement message
          Reboot message
          StackRevision message awaited
          StackServiceStatus message
          TaskStatus message err
          UpdateStatus message waiting
          Upgrade message regression
          VolumeJob message cause
          """);

  /// Maps and lists of `NAME=value` that keep their names.
  static final Set<String> NAMES_ONLY =
      fields(
          """
          ContainerSpec env labels sysctls
          DriverConfig options
          EngineDescription labels
          NetworkSpec labels options
          NodeSpec labels
          ServiceSpec labels
          VmSpec image_labels
          """);

  /// The extra fields that viewers see: the nodes' labels and more settings.
  static final Set<String> SHOWN_TO_VIEWERS =
      fields(
          SHOWN,
          """
          AppArmorOptions mode
          BindOptions propagation
          ContainerSpec hosts sysctls
          DeviceMapping path_on_host path_in_container cgroup_permissions
          DnsConfig nameservers search options
          EngineDescription labels
          ExplainServiceResponse service_id service_name
          GitCommit subject
          ImageOptions subpath
          IpamConfig auxiliary_addresses
          MountSpec consistency
          NamedGenericResource kind value
          NetworkSpec options
          NodeRefusal node_id node_name filter reason
          NodeSpec labels
          Redeployment user_message
          RegistryCopy service_id name architecture downloader
          Repository restic_id check_error
          RepositorySpec url trust
          RevisionSummary user user_message
          RootCa certificate
          RoutingConfig node_label
          SeccompOptions mode
          SlotExplanation slot task_id node_id
          StackRevision user_message
          StackStatus name failed_task_id
          CopiedVolume source target source_node node
          Templating name
          TlsInfo trust_root cert_issuer_subject cert_issuer_public_key
          TmpfsOption elements
          VmSpec image_labels
          VolumeOptions subpath
          """);

  /// The fields with sentences in responses to viewers.
  private static final Set<String> SENTENCES =
      fields(
          SCRUBBED,
          """
          ExplainServiceResponse sentences
          RevisionSummary message
          ServiceConvergence message
          SlotExplanation sentence
          SlotProgress problem
          StackStatus message
          """);

  /// The labels whose values viewers see. Other labels often hold password hashes.
  private static final Set<String> STACK_LABELS = Set.of(Stacks.LABEL, "com.docker.stack.image");

  /// Matches a health check's error, whose rest is the application's output and may hold anything.
  private static final Pattern HEALTH_OUTPUT =
      Pattern.compile("(?s)(health check failed[^:]{0,40}: ).*");

  /// Matches a line whose rest is the output of a backup's command, or quotes the command.
  private static final Pattern BACKUP_OUTPUT =
      Pattern.compile("(?d)(the backup's command [^:\\n]{0,40}: ).*");

  /// Matches the end of a shortened text. The scrubber does not recognize a value that was cut.
  private static final Pattern BEFORE_CUT = Pattern.compile(".{0,31}…");

  /// How much of each value the scrubber learns, which bounds its memory.
  private static final int LEARNT_MAX = 4096;

  private final SecretScrubber scrubber = new SecretScrubber();

  private final Set<String> serviceNames = new HashSet<>();
  private final boolean forViewers;

  /// Creates a redaction for support bundles.
  ///
  /// @param known the objects whose withheld values must not appear in free text either
  public Redaction(Iterable<? extends Message> known) {
    this(known, false);
  }

  Redaction(Iterable<? extends Message> known, boolean forViewers) {
    this.forViewers = forViewers;
    known.forEach(object -> learn(object, ""));
    // A program often has the same name as its service.
    serviceNames.forEach(scrubber::forget);
  }

  private static Set<String> fields(Set<String> others, String table) {
    return Stream.concat(others.stream(), fields(table).stream())
        .collect(Collectors.toUnmodifiableSet());
  }

  private static String idsAndNames() {
    var table = new StringBuilder();
    for (var kind : Kinds.ALL) {
      var message = kind.none().getDescriptorForType();
      table.append(message.getName()).append(" id\n");
      var spec = message.findFieldByName("spec");
      if (spec != null) {
        table.append(spec.getMessageType().getName()).append(" name\n");
      }
    }
    return table.toString();
  }

  private static Set<String> fields(String table) {
    return table
        .lines()
        .map(line -> List.of(line.split(" ")))
        .flatMap(words ->
            words.stream().skip(1).map(field -> "skein.v1." + words.getFirst() + "." + field))
        .collect(Collectors.toUnmodifiableSet());
  }

  private void learn(Object value, String field) {
    switch (value) {
      case List<?> list -> list.forEach(each -> learn(each, field));
      case MapEntry<?, ?> entry -> {
        if (!isShown(entry, field)) {
          learn(entry.getValue(), "");
        }
      }
      case Message message ->
          message.getAllFields().forEach((inner, each) -> learn(each, inner.getFullName()));
      case ByteString bytes when !isShown(field) ->
          learn(bytes.substring(0, Math.min(bytes.size(), LEARNT_MAX)).toStringUtf8(), "");
      case String name when forViewers && field.equals("skein.v1.ServiceSpec.name") ->
          serviceNames.add(name);
      case String text when !isShown(field) && !SCRUBBED.contains(field) -> {
        var from = nameLength(text, field);
        scrubber.learn(text.substring(from, Math.min(text.length(), from + LEARNT_MAX)));
      }
      default -> {}
    }
  }

  /// Removes the withheld values from free text.
  public String scrub(String text) {
    var cut = BACKUP_OUTPUT.matcher(text).replaceAll("$1" + SecretScrubber.REDACTED);
    return scrubber.scrub(cut).replace(SecretScrubber.REDACTED, placeholder());
  }

  /// Removes the withheld values and a probe's output from one of Skein's sentences.
  public String sentence(String text) {
    var scrubbed = scrub(HEALTH_OUTPUT.matcher(text).replaceFirst("$1" + SecretScrubber.REDACTED));
    return BEFORE_CUT.matcher(scrubbed).replaceAll("…");
  }

  /// Returns a redacted copy of the message.
  public Message apply(Message message) {
    var copy = message.newBuilderForType();
    message
        .getAllFields()
        .forEach((field, value) -> {
          if (!field.isMapField() || keepsNames(field)) {
            copy.setField(field, redacted(value, field.getFullName()));
          }
        });
    return copy.build();
  }

  private Object redacted(Object value, String field) {
    return switch (value) {
      case List<?> list -> list.stream().map(each -> redacted(each, field)).toList();
      case MapEntry<?, ?> entry when isShown(entry, field) -> entry;
      case MapEntry<?, ?> entry ->
          entry.toBuilder()
              .setField(entry.getDescriptorForType().findFieldByName("value"), placeholder())
              .build();
      case Message message -> apply(message);
      case ByteString bytes -> isShown(field) ? bytes : ByteString.EMPTY;
      case String text when isShown(field) -> text;
      case String text when SENTENCES.contains(field) -> sentence(text);
      case String text -> text.substring(0, nameLength(text, field)) + placeholder();
      default -> value;
    };
  }

  private static int nameLength(String text, String field) {
    return NAMES_ONLY.contains(field) ? text.indexOf('=') + 1 : 0;
  }

  private boolean keepsNames(FieldDescriptor map) {
    return forViewers
        ? map.getMessageType().findFieldByName("value").getType() == FieldDescriptor.Type.STRING
        : NAMES_ONLY.contains(map.getFullName());
  }

  private boolean isShown(String field) {
    return (forViewers ? SHOWN_TO_VIEWERS : SHOWN).contains(field);
  }

  private boolean isShown(MapEntry<?, ?> entry, String field) {
    return isShown(field) || (forViewers && isShownLabel(entry.getKey().toString()));
  }

  static boolean isShownLabel(String name) {
    return STACK_LABELS.contains(name);
  }

  private String placeholder() {
    return forViewers ? HIDDEN : SecretScrubber.REDACTED;
  }
}
