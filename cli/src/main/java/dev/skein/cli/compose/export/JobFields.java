package dev.skein.cli.compose.export;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.Json;
import dev.skein.model.service.ManualJobs;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/// Moves the manual jobs and cron jobs of an exported file to the top-level `jobs`. One that needs
/// a key of services stays a service with `x-skein.schedule`.
final class JobFields {
  /// The `deploy` that every job of a file has.
  private static final Set<Map.Entry<String, JsonElement>> USUAL_DEPLOY =
      new YamlMapping()
          .put("mode", "replicated-job")
          .put("restart_policy", Map.of("condition", "none"))
          .json()
          .entrySet();

  private JobFields() {}

  /// Removes the jobs from `services`, and returns them.
  static YamlMapping take(YamlMapping services) {
    var all = services.json();
    var jobs = new YamlMapping();
    var keys = new TreeSet<>(all.keySet());
    keys.removeIf(key -> !fitsJob(all.getAsJsonObject(key)));
    // In a file, only a manual job can depend on a job.
    for (var isChanged = true; isChanged; ) {
      isChanged = false;
      for (var each : all.entrySet()) {
        if (!keys.contains(each.getKey()) || !isManual(each.getValue())) {
          isChanged |= keys.removeAll(Json.object(each.getValue(), "depends_on").keySet());
        }
      }
    }
    keys.forEach(key -> jobs.set(key, job(services.remove(key))));
    return jobs;
  }

  private static boolean isManual(JsonElement service) {
    return Json.text(service, "x-skein.schedule.cron").equals(ManualJobs.EXPRESSION);
  }

  private static boolean fitsJob(JsonObject service) {
    var deploy = Json.object(service, "deploy").deepCopy();
    var resources = Json.object(deploy, "resources");
    var reservations = Json.object(resources, "reservations").keySet();
    deploy.remove("resources");
    return !Json.text(service, "x-skein.schedule.cron").isEmpty()
        && deploy.entrySet().equals(USUAL_DEPLOY)
        && Set.of("memory").containsAll(reservations)
        && !service.has("pre_start");
  }

  private static YamlMapping job(YamlMapping service) {
    var isManual = isManual(service.json());
    StepFields.RESOURCES.forEach((key, path) -> {
      var value = Json.at(service.json(), path);
      if (value != null) {
        service.json().add(key, value);
      }
    });
    service.remove("deploy");
    var own = service.remove("x-skein");
    var rest = own.remove("schedule").json();
    var triggers = new YamlMapping();
    var isScheduledOnly = rest.remove("scheduled_only") != null;
    if (isManual || isScheduledOnly) {
      triggers.set("manual", !isScheduledOnly);
    }
    var schedule = new YamlMapping().put("cron", rest.remove("cron"));
    if (!isManual) {
      if (rest.has("timezone")) {
        schedule.put("timezone", rest.remove("timezone"));
      }
      if (Json.text(rest, "concurrency").matches("forbid|queue")) {
        schedule.put("concurrency", rest.remove("concurrency"));
      }
      schedule.put("missed_fires", rest.remove("skip_missed") == null ? "" : "skip");
      triggers.put("schedule", List.of(schedule));
    }
    return service.put("triggers", triggers).put("x-skein", own.put("schedule", rest));
  }
}
