// The findings about applications in Chinese, by code: the text, and the remedy.

/** @type {Record<string, [string, string]>} */
export const APPLICATION_FINDINGS = {
  "transactions-expired": [
    "{count} 个事务已过期，Broker 已停止回查",
    "用 `raftmq txn list --state expired` 列出它们，并逐一提交或回滚。"],
};
