package dev.skein.manager.query;

import dev.skein.common.time.Times;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.volume.state.RepositoryHealth;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.metrics.Metrics;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.StandbyText;
import dev.skein.proto.v1.BackupStatus;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.IssuedCertificate;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceStatus;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpgradeState;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.TreeMap;

/// Reports the cluster's objects as users see them. Pure.
public final class ClusterMetrics {
  private ClusterMetrics() {}

  /// Call it only on the leader, so that a cluster has each series once. Visits every task.
  public static void report(Metrics metrics, ClusterState state, Instant now) {
    for (var kind : Kinds.ALL) {
      metrics.gauge(
          "skein_cluster_objects",
          "Objects in the replicated state.",
          state.objects(kind).size(),
          "kind",
          kind.toString());
    }
    for (var node : state.nodes().values()) {
      metrics.flag(
          "skein_cluster_node_ready",
          "Whether the node is ready.",
          NodeStates.isReady(node),
          "node",
          NodeNames.of(node),
          "node_id",
          node.getId(),
          "availability",
          Metrics.label(node.getSpec().getAvailability()));
    }
    images(metrics, state);
    volumes(metrics, new VolumeBackupStates(state, now).all());
    VolumeStandbys.all(state).stream()
        .filter(VolumeJob::hasRound)
        .forEach(job -> standby(metrics, state, job, now));
    for (var each : RepositoryHealth.all(state, now)) {
      metrics.gauge(
          "skein_repository_check_ok",
          "0 if the latest repository check failed or a check is overdue.",
          each.health().isBad() ? 0 : 1,
          "repository",
          each.name());
    }
    for (var certificate : state.objects(Kinds.CERTIFICATE).values()) {
      if (!certificate.hasUnusedSince()) {
        certificate(metrics, certificate);
      }
    }
    var cluster = state.cluster();
    if (cluster != null && cluster.getSpec().hasBackup()) {
      backup(metrics, cluster.getBackupStatus());
    }
    metrics.flag(
        "skein_upgrade_stopped",
        "Whether the last upgrade stopped before completing.",
        cluster != null && cluster.getUpgrade().getState() == UpgradeState.UPGRADE_STATE_STOPPED);
    var view = new ObjectView(state, List::of);
    for (var service : state.services().values()) {
      if (!service.getPendingDelete()) {
        String[] labels = {"service", service.getSpec().getName()};
        service(metrics, service, view.status(service), labels);
        tasks(metrics, state.tasksOfService(service.getId()), labels);
      }
    }
  }

  /// Reports only the series that have problems. Call it only on the leader.
  public static void problems(Metrics metrics, List<Problem> problems) {
    var counts = new LinkedHashMap<List<String>, Integer>();
    for (var each : problems) {
      var labels =
          List.of(
              "type",
              Problems.word(each.getType()),
              "condition",
              Metrics.label(each.getCondition()),
              "muted",
              Boolean.toString(each.hasMutedUntil()),
              "root",
              Boolean.toString(each.getCausedBy().isEmpty()));
      counts.merge(labels, 1, Integer::sum);
    }
    counts.forEach((labels, count) ->
        metrics.gauge(
            "skein_problems",
            "The problems that \"skein alert ls\" lists.",
            count,
            labels.toArray(String[]::new)));
  }

  private static void images(Metrics metrics, ClusterState state) {
    var counts = new int[StoredImages.COPIES + 1];
    for (var image : state.objects(Kinds.IMAGE).values()) {
      if (!image.hasUnusedSince()) {
        counts[Math.min(StoredImages.holders(state, image).size(), StoredImages.COPIES)]++;
      }
    }
    for (var copies = 0; copies < counts.length; copies++) {
      metrics.gauge(
          "skein_cluster_images",
          "Tagged or in-use images, by number of copies on available nodes.",
          counts[copies],
          "copies",
          Integer.toString(copies));
    }
  }

  private static void volumes(Metrics metrics, List<VolumeBackupStates.Status> volumes) {
    var byService = new TreeMap<String, List<VolumeBackupStates.Status>>();
    for (var volume : volumes) {
      for (var name : volume.services()) {
        byService.computeIfAbsent(name, _ -> new ArrayList<>()).add(volume);
      }
    }
    byService.forEach((name, own) -> {
      for (var health : VolumeBackupStates.Health.values()) {
        metrics.gauge(
            "skein_volume_backups",
            "Volumes of the service, by backup state.",
            (double) own.stream().filter(it -> it.health() == health).count(),
            "service",
            name,
            "state",
            health.name().toLowerCase(Locale.ROOT));
      }
      var times = own.stream().map(it -> Objects.requireNonNullElse(it.last(), Instant.EPOCH));
      metrics.gauge(
          "skein_volume_backup_last_success_timestamp_seconds",
          "Last backup time of the least recently backed-up volume; 0 if any has no backup.",
          (double) times.mapToLong(Instant::getEpochSecond).min().orElseThrow(),
          "service",
          name);
    });
  }

  private static void standby(Metrics metrics, ClusterState state, VolumeJob job, Instant now) {
    var owner = VolumeJobs.nodeName(state, job.getSourceNodeId());
    var holder = VolumeJobs.nodeName(state, job.getTargetNodeId());
    for (var volume : job.getVolumesList()) {
      String[] labels = {"volume", volume, "owner", owner, "standby", holder};
      metrics.gauge(
          "skein_volume_standby_age_seconds",
          "Age of the data on the standby.",
          StandbyText.age(job, now).toMillis() / 1e3,
          labels);
      metrics.gauge(
          "skein_volume_standby_freeze_seconds",
          "How long the last completed sync froze the tasks.",
          Times.duration(job.getRound().getFreeze()).toMillis() / 1e3,
          labels);
    }
  }

  /// An interim certificate counts as none.
  private static void certificate(Metrics metrics, Certificate certificate) {
    var spec = certificate.getSpec();
    var issued =
        certificate.getIssued().getSource() == spec.getSource()
            ? certificate.getIssued()
            : IssuedCertificate.getDefaultInstance();
    String[] labels = {"certificate", spec.getName(), "source", Metrics.label(spec.getSource())};
    metrics.gauge(
        "skein_route_certificate_start_timestamp_seconds",
        "When the certificate became valid; 0 until its source provides it.",
        issued.getNotBefore().getSeconds(),
        labels);
    metrics.gauge(
        "skein_route_certificate_expiry_timestamp_seconds",
        "When the certificate expires; 0 until its source provides it.",
        issued.getNotAfter().getSeconds(),
        labels);
  }

  private static void backup(Metrics metrics, BackupStatus status) {
    metrics.gauge(
        "skein_backup_last_success_timestamp_seconds",
        "When the last scheduled backup was written; 0 before the first.",
        status.getLastSuccessAt().getSeconds());
    metrics.flag(
        "skein_backup_failed",
        "Whether the last scheduled backup failed.",
        !status.getError().isEmpty());
    if (status.hasNextAt()) {
      metrics.gauge(
          "skein_backup_next_timestamp_seconds",
          "When the next backup is due.",
          status.getNextAt().getSeconds());
    }
  }

  private static void service(
      Metrics metrics, Service service, ServiceStatus status, String... labels) {
    metrics.gauge(
        "skein_service_running_tasks", "Running tasks.", status.getRunningTasks(), labels);
    if (!JobRuns.isJob(service)) {
      metrics.gauge(
          "skein_service_desired_tasks",
          "Desired tasks. Not reported for jobs.",
          status.getDesiredTasks(),
          labels);
    }
    metrics.flag(
        "skein_service_update_paused",
        "Whether failures have paused an update or a rollback.",
        UpdateStates.isPaused(service),
        labels);
  }

  private static void tasks(Metrics metrics, Collection<Task> tasks, String... labels) {
    var pending = 0;
    var failedAt = 0L;
    for (var task : tasks) {
      switch (task.getStatus().getState()) {
        case TASK_STATE_NEW, TASK_STATE_PENDING -> pending += TaskStates.wantsToRun(task) ? 1 : 0;
        case TASK_STATE_FAILED, TASK_STATE_REJECTED ->
            failedAt = Math.max(failedAt, task.getStatus().getTimestamp().getSeconds());
        default -> {}
      }
    }
    metrics.gauge(
        "skein_service_pending_tasks", "Tasks waiting for a suitable node.", pending, labels);
    metrics.gauge(
        "skein_service_last_failure_timestamp_seconds",
        "When a task last failed; 0 if the task history has no failure.",
        failedAt,
        labels);
  }
}
