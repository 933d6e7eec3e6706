package dev.skein.host.net;

import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;

/// Changes of one nftables table, for [Nftables#commit]. The constants have the names of
/// `linux/netfilter/nf_tables.h`. Not thread-safe.
public final class NftBatch {

  /// The family of tables for IPv4 and IPv6.
  public static final int INET = 1;

  /// The family of tables for IPv4.
  public static final int IP = 2;

  /// The family of tables for ARP.
  public static final int ARP = 3;

  /// The family of tables for all frames of a link.
  public static final int NETDEV = 5;

  /// Every kind of message names its table by this attribute.
  static final int NFTA_TABLE = 1;

  static final int NFTA_CHAIN_NAME = 3;
  static final int NFTA_LIST_ELEM = 1;

  /// The kernel numbers such sets itself; within the batch their ids tell them apart.
  static final String ANONYMOUS = "__set%d";

  private static final int NLM_F_CREATE = 0x400;
  private static final int NLM_F_APPEND = 0x800;
  private static final int NFT_MSG_NEWTABLE = 0;
  private static final int NFT_MSG_DELTABLE = 2;
  private static final int NFT_MSG_NEWCHAIN = 3;
  private static final int NFT_MSG_DELCHAIN = 5;
  private static final int NFT_MSG_NEWRULE = 6;
  private static final int NFT_MSG_DELRULE = 8;
  private static final int NFT_MSG_NEWSET = 9;
  private static final int NFT_MSG_NEWSETELEM = 12;
  private static final int NFT_MSG_DELSETELEM = 14;
  private static final int NFTA_CHAIN_HOOK = 4;
  private static final int NFTA_CHAIN_POLICY = 5;
  private static final int NFTA_CHAIN_TYPE = 7;
  private static final int NFTA_HOOK_HOOKNUM = 1;
  private static final int NFTA_HOOK_PRIORITY = 2;
  private static final int NF_ACCEPT = 1;
  private static final int NFTA_RULE_CHAIN = 2;
  private static final int NFTA_RULE_EXPRESSIONS = 4;
  static final int NFTA_SET_NAME = 2;
  private static final int NFTA_SET_FLAGS = 3;
  private static final int NFTA_SET_KEY_TYPE = 4;
  private static final int NFTA_SET_KEY_LEN = 5;
  private static final int NFTA_SET_DATA_TYPE = 6;
  private static final int NFTA_SET_DATA_LEN = 7;
  private static final int NFTA_SET_DESC = 9;
  private static final int NFTA_SET_ID = 10;
  private static final int NFTA_SET_USERDATA = 13;
  private static final int NFTA_SET_DESC_SIZE = 1;
  private static final int NFT_SET_ANONYMOUS_CONSTANT = 0x3;
  private static final int NFT_SET_MAP = 0x8;
  private static final int NFTA_SET_ELEM_LIST_ELEMENTS = 3;
  private static final int NFTA_SET_ELEM_LIST_SET_ID = 4;
  private static final int NFTA_SET_ELEM_KEY = 1;
  private static final int NFTA_SET_ELEM_DATA = 2;
  private static final int NFTA_SET_ELEM_TIMEOUT = 4;

  /// An attribute holds 64 KiB.
  private static final int ELEMENTS_A_MESSAGE = 1000;

  private final int family;
  private final String table;
  private final NetlinkBuffer messages = new NetlinkBuffer();
  private int sets;

  /// Where packets enter a chain, which accepts what its rules leave.
  ///
  /// @param type `filter`, `nat`, or `route` to route a local packet again if its mark changes
  public record Hook(String type, int number, int priority) {
    /// For packets that arrive.
    public static Hook prerouting(String type, int priority) {
      return new Hook(type, 0, priority);
    }

    /// For packets that are routed through.
    public static Hook forward(String type, int priority) {
      return new Hook(type, 2, priority);
    }

    /// For packets that leave.
    public static Hook postrouting(String type, int priority) {
      return new Hook(type, 4, priority);
    }

    /// For packets of local sockets.
    public static Hook output(String type, int priority) {
      return new Hook(type, 3, priority);
    }
  }

  /// The keys or the values of a set, all of one length.
  ///
  /// @param type the number by which `nft list` knows how to print them
  record Column(int type, List<byte[]> cells) {
    static final int INTEGER = 4;
    static final Column NONE = new Column(0, List.of());

    /// As `nft` numbers it: the machine's, or the network's.
    int byteOrder() {
      return type == INTEGER ? 1 : 2;
    }
  }

  /// @param family such as [#INET]
  public NftBatch(int family, String table) {
    this.family = family;
    this.table = table;
  }

  /// Adds the table, unless it exists.
  public NftBatch addTable() {
    return add(NFT_MSG_NEWTABLE, NLM_F_CREATE, inTable());
  }

  public NftBatch deleteTable() {
    return add(NFT_MSG_DELTABLE, 0, inTable());
  }

  /// Adds a chain that others go to, unless it exists.
  public NftBatch addChain(String chain) {
    return add(NFT_MSG_NEWCHAIN, NLM_F_CREATE, inTable().with(NFTA_CHAIN_NAME, chain));
  }

  NftBatch addChain(String chain, Hook hook) {
    var place =
        new NetlinkBuffer()
            .number(NFTA_HOOK_HOOKNUM, hook.number)
            .number(NFTA_HOOK_PRIORITY, hook.priority);
    var body = inTable().with(NFTA_CHAIN_NAME, chain).with(NFTA_CHAIN_HOOK, place);
    body.number(NFTA_CHAIN_POLICY, NF_ACCEPT).with(NFTA_CHAIN_TYPE, hook.type);
    return add(NFT_MSG_NEWCHAIN, NLM_F_CREATE, body);
  }

  /// Deletes a chain's rules.
  public NftBatch flushChain(String chain) {
    return add(NFT_MSG_DELRULE, 0, inTable().with(NFTA_RULE_CHAIN, chain));
  }

  /// Deletes a chain with its rules. Nothing may go to it any more.
  public NftBatch deleteChain(String chain) {
    return add(NFT_MSG_DELCHAIN, 0, inTable().with(NFTA_CHAIN_NAME, chain));
  }

  /// Appends a rule.
  public NftBatch addRule(String chain, NftRule rule) {
    var body =
        inTable().with(NFTA_RULE_CHAIN, chain).with(NFTA_RULE_EXPRESSIONS, rule.encode(this));
    return add(NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND, body);
  }

  /// Adds `key : goto chain` to a named verdict map.
  ///
  /// @param key in network byte order; each part of a concatenation is padded to 4 bytes
  public NftBatch addGoto(String map, byte[] key, String chain) {
    var element = element(key).with(NFTA_SET_ELEM_DATA, NftExpressions.goTo(chain));
    return add(
        NFT_MSG_NEWSETELEM,
        NLM_F_CREATE,
        elements(map, new NetlinkBuffer().with(NFTA_LIST_ELEM, element)));
  }

  /// Adds an element to a named set, which the kernel removes after the timeout.
  public NftBatch addElement(String set, byte[] key, Duration timeout) {
    var millis = ByteBuffer.allocate(Long.BYTES).putLong(timeout.toMillis()).array();
    var element = element(key).with(NFTA_SET_ELEM_TIMEOUT, millis);
    return add(
        NFT_MSG_NEWSETELEM,
        NLM_F_CREATE,
        elements(set, new NetlinkBuffer().with(NFTA_LIST_ELEM, element)));
  }

  /// Deletes all elements of a named set.
  public NftBatch flushSet(String set) {
    return add(NFT_MSG_DELSETELEM, 0, inTable().with(NFTA_SET_NAME, set));
  }

  /// Deletes an element of a named set or map. The key is as for [#addGoto].
  public NftBatch deleteElement(String set, byte[] key) {
    return add(
        NFT_MSG_DELSETELEM,
        0,
        elements(set, new NetlinkBuffer().with(NFTA_LIST_ELEM, element(key))));
  }

  /// Adds a set, or with values a map, that lives as long as the next rule. Returns its id.
  int addAnonymous(Column keys, Column values) {
    var id = ++sets;
    var size = keys.cells.size();
    var isMap = !values.cells.isEmpty();
    var byteOrders =
        new NetlinkBuffer()
            .octets(0, 4)
            .word(keys.byteOrder())
            .octets(1, 4)
            .word(values.byteOrder());
    var set =
        inTable()
            .with(NFTA_SET_NAME, ANONYMOUS)
            .number(NFTA_SET_ID, id)
            .number(NFTA_SET_FLAGS, NFT_SET_ANONYMOUS_CONSTANT | (isMap ? NFT_SET_MAP : 0))
            .number(NFTA_SET_KEY_TYPE, keys.type)
            .number(NFTA_SET_KEY_LEN, keys.cells.getFirst().length)
            .with(NFTA_SET_DESC, new NetlinkBuffer().number(NFTA_SET_DESC_SIZE, size))
            .with(NFTA_SET_USERDATA, byteOrders.bytes());
    if (isMap) {
      set.number(NFTA_SET_DATA_TYPE, values.type);
      set.number(NFTA_SET_DATA_LEN, values.cells.getFirst().length);
    }
    add(NFT_MSG_NEWSET, NLM_F_CREATE, set);
    for (var first = 0; first < size; first += ELEMENTS_A_MESSAGE) {
      var list = new NetlinkBuffer();
      for (var i = first; i < Math.min(size, first + ELEMENTS_A_MESSAGE); i++) {
        var element = element(keys.cells.get(i));
        if (isMap) {
          element.with(NFTA_SET_ELEM_DATA, NftExpressions.value(values.cells.get(i)));
        }
        list.with(NFTA_LIST_ELEM, element);
      }
      add(
          NFT_MSG_NEWSETELEM,
          NLM_F_CREATE,
          elements(ANONYMOUS, list).number(NFTA_SET_ELEM_LIST_SET_ID, id));
    }
    return id;
  }

  private static NetlinkBuffer element(byte[] key) {
    return new NetlinkBuffer().with(NFTA_SET_ELEM_KEY, NftExpressions.value(key));
  }

  private NetlinkBuffer elements(String set, NetlinkBuffer list) {
    return inTable().with(NFTA_SET_NAME, set).with(NFTA_SET_ELEM_LIST_ELEMENTS, list);
  }

  private NetlinkBuffer inTable() {
    return in(family, table);
  }

  /// How each message about a table begins.
  static NetlinkBuffer in(int family, String table) {
    return new NetlinkBuffer().octets(family, 0, 0, 0).with(NFTA_TABLE, table);
  }

  private NftBatch add(int type, int flags, NetlinkBuffer body) {
    messages.message(Nftables.SUBSYSTEM << 8 | type, flags, body);
    return this;
  }

  byte[] bytes() {
    return messages.bytes();
  }
}
