package dev.skein.bench.write;

import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.RealTime;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/// The writes of [ApiPeer] as Docker's clients send them: JSON over the leader's socket, with a
/// connection for each writer. A write also includes its records in the audit log.
@RealTime
final class HttpPeer implements Peer {
  private final LocalCluster cluster;
  private final Random random = new Random(1);
  // One per writer.
  private final List<JsonObject> specs = new ArrayList<>();

  HttpPeer() throws IOException, InterruptedException {
    cluster = LocalCluster.start(3, 0);
    try (var client = cluster.leader().client()) {
      for (var i = 0; i < ApiPeer.WRITERS_MAX; i++) {
        specs.add(ProtoJson.toJson(ApiPeer.spec(i, random)));
        client.post("/services/create", specs.getLast());
      }
    }
  }

  @Override
  public String label() {
    return "skein HTTP";
  }

  @Override
  public ClosedLoop.Result run(int writers, double seconds) throws Exception {
    var leader = cluster.leader();
    var clients = new ArrayList<EngineClient>();
    var versions = new long[writers];
    try {
      for (var i = 0; i < writers; i++) {
        clients.add(leader.client());
        versions[i] = Json.number(clients.get(i).object(path(i)), "Version.Index", 0);
      }
      return ClosedLoop.run(
          writers, seconds, i -> versions[i] = write(clients.get(i), i, versions[i]));
    } finally {
      for (var client : clients) {
        client.close();
      }
    }
  }

  private long write(EngineClient client, int writer, long version) throws IOException {
    var spec = specs.get(writer);
    spec.getAsJsonObject("Labels").addProperty("value", ApiPeer.value(random));
    client.post(path(writer) + "/update?version=" + version, spec);
    return client.index();
  }

  private static String path(int writer) {
    return "/services/writer-" + writer;
  }

  @Override
  public List<Long> processes() throws IOException {
    return cluster.processes();
  }

  @Override
  public void close() throws IOException {
    cluster.close();
  }
}
