package dev.skein.worker.vm;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/// The jobs in a VM's QEMU that copy disks. Each has the name of the node that it writes to.
///
/// @param names selects the jobs and their nodes
public record BlockJobs(RunningVm vm, Predicate<String> names) {
  public List<JsonObject> running() throws IOException {
    return selected("query-block-jobs", "device");
  }

  List<JsonObject> nodes() throws IOException {
    return selected("query-named-block-nodes", "node-name");
  }

  /// Cancels the jobs and removes their nodes. Returns false if it must be called again.
  public boolean remove() throws IOException {
    var qmp = vm.qmp();
    try {
      for (var job : running()) {
        qmp.execute("block-job-cancel", Map.of("device", job.get("device"), "force", true));
      }
      for (var node : nodes()) {
        qmp.execute("blockdev-del", Map.of("node-name", node.get("node-name")));
      }
      return true;
    } catch (Qmp.Refusal e) {
      // A job has ended meanwhile, or has not yet released its node.
      return false;
    }
  }

  private List<JsonObject> selected(String query, String key) throws IOException {
    return vm.qmp().execute(query).getAsJsonArray().asList().stream()
        .map(JsonElement::getAsJsonObject)
        .filter(each -> names.test(each.get(key).getAsString()))
        .toList();
  }
}
