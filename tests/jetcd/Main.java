// Calls each service of an empty member through jetcd. Usage: java -ea Main.java URL
import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchEvent;
import io.etcd.jetcd.watch.WatchEvent.EventType;
import java.io.ByteArrayOutputStream;
import java.util.concurrent.LinkedBlockingQueue;

public class Main {
  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  public static void main(String[] arguments) throws Exception {
    var key = bytes("key");
    try (var client = Client.builder().endpoints(arguments[0]).build()) {
      var kv = client.getKVClient();
      long revision = kv.put(key, bytes("one")).get().getHeader().getRevision();
      var events = new LinkedBlockingQueue<WatchEvent>();
      var fromPut = WatchOption.builder().withRevision(revision).build();
      client.getWatchClient().watch(key, fromPut, response -> events.addAll(response.getEvents()));
      assert events.take().getKeyValue().getValue().equals(bytes("one"));

      var leases = client.getLeaseClient();
      long lease = leases.grant(600).get().getID();
      assert leases.keepAliveOnce(lease).get().getTTL() == 600;
      var unchanged = new Cmp(key, Cmp.Op.EQUAL, CmpTarget.modRevision(revision));
      var put = Op.put(key, bytes("two"), PutOption.builder().withLeaseId(lease).build());
      assert kv.txn().If(unchanged).Then(put).commit().get().isSucceeded();
      assert !kv.txn().If(unchanged).Then(put).commit().get().isSucceeded();
      assert events.take().getKeyValue().getLease() == lease;

      var lock = client.getLockClient().lock(bytes("lock"), lease).get().getKey();
      client.getLockClient().unlock(lock).get();
      var election = client.getElectionClient();
      election.campaign(bytes("election"), lease, bytes("me")).get();
      assert election.leader(bytes("election")).get().getKv().getValue().equals(bytes("me"));
      leases.revoke(lease).get();
      assert events.take().getEventType() == EventType.DELETE;

      var member = client.getClusterClient().listMember().get().getMembers().get(0);
      assert client.getMaintenanceClient().statusMember(arguments[0]).get().getLeader() == member.getId();
      assert client.getMaintenanceClient().snapshot(new ByteArrayOutputStream()).get() > 0;

      var auth = client.getAuthClient();
      auth.userAdd(bytes("root"), bytes("secret")).get();
      auth.roleAdd(bytes("root")).get();
      auth.userGrantRole(bytes("root"), bytes("root")).get();
      auth.authEnable().get();
    }
    var asRoot = Client.builder().endpoints(arguments[0]).user(bytes("root")).password(bytes("secret"));
    try (var client = asRoot.build()) {
      assert client.getKVClient().get(key).get().getCount() == 0;
    }
  }
}
