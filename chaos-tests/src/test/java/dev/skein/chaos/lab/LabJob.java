package dev.skein.chaos.lab;

import com.google.protobuf.Message;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;

/// A move or a migration in a lab.
public record LabJob(Lab lab, String id) {
  private static final Duration SOON = Duration.ofMinutes(2);

  /// Posts the request that begins a job.
  public static LabJob begin(Lab lab, String route, Message request) throws IOException {
    var none = VolumeJobList.getDefaultInstance();
    var begun = lab.ask(client -> client.post(route, request, none));
    return new LabJob(lab, begun.getJobs(0).getJob().getId());
  }

  /// Forbids or allows the renaming of a node's volumes. A job that has switched keeps trying.
  public static void pinVolumes(LabNode node, boolean pinned) throws IOException {
    var volumes = node.data().resolve("volumes");
    if (pinned) {
      // A node's first job creates this directory, and would fail there before it has switched.
      Files.createDirectories(volumes.resolve(".staging"));
    }
    Programs.output("chattr", pinned ? "+i" : "-i", volumes.toString());
  }

  /// Where a target collects the volumes.
  public Path staging(LabNode node) {
    return node.data().resolve("volumes/.staging").resolve(id);
  }

  /// The job with its progress.
  public VolumeJobStatus status() throws IOException {
    var route = "/skein/v1/volume-jobs/" + id;
    return lab.ask(client -> client.get(route, VolumeJobList.getDefaultInstance())).getJobs(0);
  }

  /// Waits until the job passes a test, and returns it.
  public VolumeJob await(String what, Predicate<VolumeJob> test) throws IOException {
    var latest = new AtomicReference<VolumeJobStatus>();
    lab.await(
        new ClusterCondition(
            "the job " + what,
            _ -> {
              latest.set(status());
              return Optional.of(latest.get())
                  .filter(now -> !test.test(now.getJob()))
                  .map(String::valueOf);
            }),
        SOON);
    return latest.get().getJob();
  }

  /// Waits until the job is done or undone, and neither node has work left for it.
  public VolumeJob awaitEnd() throws IOException {
    return await("has ended on both nodes", LabJob::hasEnded);
  }

  private static boolean hasEnded(VolumeJob job) {
    var least = Math.min(job.getSourceDoneValue(), job.getTargetDoneValue());
    return switch (job.getPhase()) {
      case VOLUME_JOB_PHASE_DONE -> least >= VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING_VALUE;
      case VOLUME_JOB_PHASE_FAILED -> least == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED_VALUE;
      default -> false;
    };
  }
}
