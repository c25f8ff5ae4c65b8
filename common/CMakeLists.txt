# base: libc only (and xxhash's header). Everything else stands on it.
file(GLOB_RECURSE BASE_SOURCES CONFIGURE_DEPENDS base/*.c)
# The checksum is an archive of its own, so that programs link libraftmq.a without ISA-L.
list(FILTER BASE_SOURCES EXCLUDE REGEX "/crc32c\\.c$")
raftmq_library(raftmq_crc SOURCES base/crc32c.c LINK raftmq_base PkgConfig::ISAL)
raftmq_library(raftmq_base SOURCES ${BASE_SOURCES} LINK raftmq_crc Threads::Threads)

# remoting: the RocketMQ wire, pure. jansson for bodies, never on the hot path.
file(GLOB_RECURSE REMOTING_SOURCES CONFIGURE_DEPENDS remoting/*.c)
raftmq_library(raftmq_remoting SOURCES ${REMOTING_SOURCES}
               LINK raftmq_base PkgConfig::JANSSON PkgConfig::DEFLATE ZLIB::ZLIB PkgConfig::LZ4
                    PkgConfig::ZSTD PkgConfig::YAML OpenSSL::Crypto)

# dial: the part of net that Raft links use too.
raftmq_library(raftmq_dial SOURCES net/dial.c net/listen_socket.c net/resolver.c
               net/cluster_key.c net/node_stream.c net/socket_copy.c net/tls.c net/tls_certificate.c
               net/tls_expiry.c net/tls_rejection.c
               LINK raftmq_base PkgConfig::UV OpenSSL::SSL)

# net: framed connections on libuv, with TLS by OpenSSL.
file(GLOB NET_SOURCES CONFIGURE_DEPENDS net/*.c)
list(FILTER NET_SOURCES EXCLUDE
     REGEX "/(dial|listen_socket|resolver|cluster_key|node_stream|socket_copy|tls(_certificate|_expiry|_rejection)?)\\.c$")
raftmq_library(raftmq_net SOURCES ${NET_SOURCES}
               LINK raftmq_dial raftmq_remoting raftmq_base PkgConfig::UV OpenSSL::SSL)

# loops: many loops, and their blocking work, on few threads.
file(GLOB LOOPS_SOURCES CONFIGURE_DEPENDS loops/*.c)
raftmq_library(raftmq_loops SOURCES ${LOOPS_SOURCES} LINK raftmq_base PkgConfig::UV)

# store: the one place that includes rocksdb/c.h.
file(GLOB STORE_SOURCES CONFIGURE_DEPENDS store/*.c)
raftmq_library(raftmq_store SOURCES ${STORE_SOURCES} LINK raftmq_base ${ROCKSDB_LIBRARY})
# RocksDB 9 dropped a parameter, and its C header has no version number.
include(CheckCSourceCompiles)
set(CMAKE_REQUIRED_LIBRARIES ${ROCKSDB_LIBRARY})
check_c_source_compiles("#include <rocksdb/c.h>
  int main(void) { rocksdb_enable_file_deletions(0, 0, 0); }" RAFTMQ_ROCKSDB_HAS_FORCE)
unset(CMAKE_REQUIRED_LIBRARIES)
target_compile_definitions(raftmq_store PRIVATE ROCKSDB_HAS_FORCE=$<BOOL:${RAFTMQ_ROCKSDB_HAS_FORCE}>)

# http: the monitoring listener, on threads of its own.
file(GLOB HTTP_SOURCES CONFIGURE_DEPENDS http/*.c)
raftmq_library(raftmq_http SOURCES ${HTTP_SOURCES}
               LINK raftmq_dial raftmq_remoting raftmq_base PkgConfig::MICROHTTPD)

# archive: sealed objects in a directory or in S3.
file(GLOB ARCHIVE_SOURCES CONFIGURE_DEPENDS archive/*.c)
raftmq_library(raftmq_archive SOURCES ${ARCHIVE_SOURCES}
               LINK raftmq_dial raftmq_base OpenSSL::Crypto PkgConfig::CURL PkgConfig::EXPAT)
