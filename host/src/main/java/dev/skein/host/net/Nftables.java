package dev.skein.host.net;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/// Changes one namespace's nftables by netlink, about a hundred times as fast as `nft`. Keep it
/// open: closing it just after a change blocks for some milliseconds. Not thread-safe.
public final class Nftables implements AutoCloseable {

  /// `NFNL_SUBSYS_NFTABLES`, the high byte of each message's type.
  static final int SUBSYSTEM = 10;

  private static final int NFNL_MSG_BATCH_BEGIN = 16;
  private static final int NFNL_MSG_BATCH_END = 17;
  private static final int NFT_MSG_GETCHAIN = 4;
  private static final int NFT_MSG_GETRULE = 7;
  private static final int NFT_MSG_GETSETELEM = 13;
  private static final int NFT_MSG_GETGEN = 16;
  private static final int NFTA_GEN_ID = 1;
  private static final int NFTA_SET_ELEM_LIST_ELEMENTS = 3;
  private static final int NFTA_LIST_ELEM = 1;
  private static final int NFTA_SET_ELEM_KEY = 1;
  private static final int NFTA_DATA_VALUE = 1;
  private static final int NLM_F_DUMP = 0x300;
  private static final int NFGENMSG_BYTES = 4;

  private final NetlinkSocket socket;

  /// Opens a socket, which keeps the namespace alive until [#close].
  public Nftables(Namespace namespace) throws IOException {
    socket = new NetlinkSocket(namespace, NetlinkSocket.NETLINK_NETFILTER);
  }

  /// Applies all of a batch at once.
  ///
  /// @throws IOException if the kernel refuses a part; then nothing has changed
  public void commit(NftBatch batch) throws IOException {
    var edge = new NetlinkBuffer().octets(0, 0, 0, SUBSYSTEM);
    var all = new NetlinkBuffer().message(NFNL_MSG_BATCH_BEGIN, 0, edge).padded(batch.bytes());
    socket.exchange(all.message(NFNL_MSG_BATCH_END, 0, edge)).orFail("change nftables");
  }

  /// Grows by one with each transaction that changes any table of the namespace.
  int generation() throws IOException {
    var answer = ask(NFT_MSG_GETGEN, 0, new NetlinkBuffer().word(0)).getFirst();
    return attribute(answer, NFTA_GEN_ID).order(ByteOrder.BIG_ENDIAN).getInt();
  }

  /// The names of a table's chains; none if it is missing.
  public List<String> chains(int family, String table) throws IOException {
    return ask(NFT_MSG_GETCHAIN, NLM_F_DUMP, NftBatch.in(family, table)).stream()
        .filter(chain -> text(chain, NftBatch.NFTA_TABLE).equals(table))
        .map(chain -> text(chain, NftBatch.NFTA_CHAIN_NAME))
        .toList();
  }

  /// A table's rules in the kernel's encoding; none if it is missing.
  List<ByteBuffer> rules(int family, String table) throws IOException {
    return ask(NFT_MSG_GETRULE, NLM_F_DUMP, NftBatch.in(family, table));
  }

  /// A set's elements with their counters, in the kernel's encoding.
  public List<ByteBuffer> elements(int family, String table, String set) throws IOException {
    var which = NftBatch.in(family, table).with(NftBatch.NFTA_SET_NAME, set);
    return ask(NFT_MSG_GETSETELEM, NLM_F_DUMP, which);
  }

  /// Returns the keys of a set's elements, in the kernel's encoding.
  public List<byte[]> keys(int family, String table, String set) throws IOException {
    var keys = new ArrayList<byte[]>();
    for (var answer : elements(family, table, set)) {
      var list = attribute(answer, NFTA_SET_ELEM_LIST_ELEMENTS).order(ByteOrder.nativeOrder());
      while (list.hasRemaining()) {
        var element = attribute(list, NFTA_LIST_ELEM).order(ByteOrder.nativeOrder());
        var key = attribute(element, NFTA_SET_ELEM_KEY).order(ByteOrder.nativeOrder());
        var value = attribute(key, NFTA_DATA_VALUE);
        var bytes = new byte[value.remaining()];
        value.get(bytes);
        keys.add(bytes);
        list.position(list.position() + NetlinkBuffer.aligned(list.getChar(list.position())));
      }
    }
    return keys;
  }

  private List<ByteBuffer> ask(int type, int flags, NetlinkBuffer body) throws IOException {
    var request = new NetlinkBuffer().message(SUBSYSTEM << 8 | type, flags, body);
    var answers = socket.exchange(request).orFail("read nftables");
    answers.forEach(answer -> answer.position(NFGENMSG_BYTES));
    return answers;
  }

  private static String text(ByteBuffer message, int type) {
    var value = attribute(message, type);
    return UTF_8.decode(value.limit(value.limit() - 1)).toString();
  }

  private static ByteBuffer attribute(ByteBuffer message, int type) {
    var at = message.position();
    while (message.getChar(at + Short.BYTES) != type) {
      at += NetlinkBuffer.aligned(message.getChar(at));
    }
    return message.slice(at + Integer.BYTES, message.getChar(at) - Integer.BYTES);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
