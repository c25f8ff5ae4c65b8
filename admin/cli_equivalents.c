/* Maps the commands of other tools to the equivalent raftmq commands. */
#include "admin/cli_internal.h"

#include <strings.h>

#define KEEP_MQADMIN "none; mqadmin's own works with raftmq"
#define NOT_APPLICABLE "none; it does not apply to raftmq"

/* Source: the commandName() of the subcommands in MQAdminStartup, of RocketMQ 4.9 and 5.3. */
static const struct equivalent mqadmin[] = {
    {"addBroker", "broker-group add", NULL},
    {"addWritePerm", NULL, KEEP_MQADMIN},
    {"allocateMQ", "group describe", NULL},
    {"brokerConsumeStats", "group list", NULL},
    {"brokerStatus", "cluster status", NULL},
    {"checkMsgSendRT", "bench send", NULL},
    {"checkRocksdbCqWriteProgress", NULL, NOT_APPLICABLE},
    {"cleanBrokerMetadata", "node decommission", NULL},
    {"cleanExpiredCQ", NULL, NOT_APPLICABLE},
    {"cleanUnusedTopic", NULL, NOT_APPLICABLE},
    {"cloneGroupOffset", NULL, KEEP_MQADMIN},
    {"clusterAclConfigVersion", "acl list", NULL},
    {"clusterList", "cluster status", NULL},
    {"clusterRT", "bench latency", NULL},
    {"consumeMessage", "message tail", NULL},
    {"consumerConnection", "group describe", NULL},
    {"consumerProgress", "group describe", NULL},
    {"consumerStatus", "group describe", NULL},
    {"copyAcl", "user sync", NULL},
    {"copyUser", "user sync", NULL},
    {"createAcl", "acl grant", NULL},
    {"createUser", "user create", NULL},
    {"deleteAccessConfig", "user delete", NULL},
    {"deleteAcl", "acl revoke", NULL},
    {"deleteExpiredCommitLog", NULL, KEEP_MQADMIN},
    {"deleteKvConfig", NULL, KEEP_MQADMIN},
    {"deleteSubGroup", "group delete", NULL},
    {"deleteTopic", "topic delete", NULL},
    {"deleteUser", "user delete", NULL},
    {"dumpCompactionLog", NULL, NOT_APPLICABLE},
    {"electMaster", "leader transfer", NULL},
    {"exportConfigs", "config list", NULL},
    {"exportMetadata", NULL, KEEP_MQADMIN},
    {"exportMetadataInRocksDB", NULL, NOT_APPLICABLE},
    {"exportMetrics", "support-bundle", NULL},
    {"exportPopRecord", NULL, NOT_APPLICABLE},
    {"getAccessConfigSubCommand", "acl list", NULL},
    {"getAcl", "acl list", NULL},
    {"getBrokerConfig", "config list", NULL},
    {"getBrokerEpoch", "leader show", NULL},
    {"getColdDataFlowCtrInfo", "quota list", NULL},
    {"getConsumerConfig", "group describe", NULL},
    {"getControllerConfig", "config list", NULL},
    {"getControllerMetaData", "broker-group list", NULL},
    {"getNamesrvConfig", NULL, KEEP_MQADMIN},
    {"getSyncStateSet", "node list", NULL},
    {"getUser", "user list", NULL},
    {"haStatus", "cluster status", NULL},
    {"listAcl", "acl list", NULL},
    {"listUser", "user list", NULL},
    {"printMsg", "message tail", NULL},
    {"printMsgByQueue", "message tail", NULL},
    {"producer", "producer list", NULL},
    {"producerConnection", "producer list", NULL},
    {"queryCq", "message tail", NULL},
    {"queryMsgById", "message get", NULL},
    {"queryMsgByKey", "message query", NULL},
    {"queryMsgByOffset", "message tail", NULL},
    {"queryMsgByUniqueKey", "message query", NULL},
    {"queryMsgTraceById", "message trace", NULL},
    {"remappingStaticTopic", NULL, NOT_APPLICABLE},
    {"removeBroker", "broker-group retire", NULL},
    {"removeColdDataFlowCtrGroupConfig", "quota delete", NULL},
    {"resetMasterFlushOffset", NULL, NOT_APPLICABLE},
    {"resetOffsetByTime", "offset reset", NULL},
    {"rocksDBConfigToJson", NULL, NOT_APPLICABLE},
    {"sendMessage", "message send", NULL},
    {"sendMsgStatus", "bench send", NULL},
    {"setCommitLogReadAheadMode", NULL, NOT_APPLICABLE},
    {"setConsumeMode", NULL, KEEP_MQADMIN},
    {"skipAccumulatedMessage", "offset reset", NULL},
    {"startMonitoring", "doctor", NULL},
    {"statsAll", "topic list", NULL},
    {"topicClusterList", "topic describe", NULL},
    {"topicList", "topic list", NULL},
    {"topicRoute", "topic describe", NULL},
    {"topicStatus", "topic describe", NULL},
    {"updateAcl", "acl grant", NULL},
    {"updateAclConfig", "acl grant", NULL},
    {"updateBrokerConfig", "config set", NULL},
    {"updateColdDataFlowCtrGroupConfig", "quota set", NULL},
    {"updateControllerConfig", "config set", NULL},
    {"updateGlobalWhiteAddr", "acl grant", NULL},
    {"updateKvConfig", NULL, KEEP_MQADMIN},
    {"updateNamesrvConfig", NULL, KEEP_MQADMIN},
    {"updateOrderConf", NULL, KEEP_MQADMIN},
    {"updateStaticTopic", NULL, NOT_APPLICABLE},
    {"updateSubGroup", "group create", NULL},
    {"updateSubGroupList", "group create", NULL},
    {"updateTopic", "topic create", NULL},
    {"updateTopicList", "topic create", NULL},
    {"updateTopicPerm", "topic create", NULL},
    {"updateUser", "user update", NULL},
    {"wipeWritePerm", NULL, KEEP_MQADMIN},
};

/* Commands of rpk and nats, and natural guesses, each with the equivalent raftmq command. */
static const char *const phrases[][2] = {
    {"health", "cluster status"},
    {"cluster health", "cluster status"},
    {"cluster info", "cluster status"},
    {"cluster list", "cluster status"},
    {"cluster describe", "cluster status"},
    {"cluster check", "doctor"},
    {"cluster doctor", "doctor"},
    {"cluster config", "config list"},
    {"cluster maintenance", "node drain"},
    {"cluster version", "version"},
    {"node status", "cluster status"},
    {"node health", "cluster status"},
    {"broker list", "node list"},
    {"broker status", "cluster status"},
    {"server list", "node list"},
    {"server check", "doctor"},
    {"debug bundle", "support-bundle"},
    {"pub", "message send"},
    {"sub", "message tail"},
    {"produce", "message send"},
    {"consume", "message tail"},
    {"topic produce", "message send"},
    {"topic send", "message send"},
    {"topic consume", "message tail"},
    {"topic tail", "message tail"},
    {"topic status", "topic describe"},
    {"topic alter-config", "topic create"},
    {"topic add-partitions", "topic resize"},
    {"topic trim-prefix", "topic purge"},
    {"group lag", "group describe"},
    {"group status", "group describe"},
    {"group seek", "offset reset"},
    {"group reset", "offset reset"},
};

const struct equivalent *mqadmin_equivalent(const char *name)
{
    for (size_t i = 0; i < sizeof mqadmin / sizeof mqadmin[0]; i++) {
        if (strcasecmp(mqadmin[i].theirs, name) == 0) { // mqadmin ignores case too.
            return &mqadmin[i];
        }
    }
    return NULL;
}

void help_mqadmin(FILE *out)
{
    fprintf(out, "%-34s%s\n", "mqadmin", "raftmq");
    for (size_t i = 0; i < sizeof mqadmin / sizeof mqadmin[0]; i++) {
        fprintf(out, "%-34s%s\n", mqadmin[i].theirs,
                mqadmin[i].ours != NULL ? mqadmin[i].ours : mqadmin[i].instead);
    }
}

const char *phrase_equivalent(const char *noun, const char *verb)
{
    char both[COMMAND_NAME_SIZE];
    snprintf(both, sizeof both, "%s %s", noun, verb == NULL ? "" : verb);
    for (size_t i = 0; i < sizeof phrases / sizeof phrases[0]; i++) {
        if (strcasecmp(phrases[i][0], noun) == 0 || strcasecmp(phrases[i][0], both) == 0) {
            return phrases[i][1];
        }
    }
    return NULL;
}
