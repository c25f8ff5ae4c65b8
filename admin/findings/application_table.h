/* What applications get wrong. finding.h explains the columns. */
#ifndef ADMIN_FINDINGS_APPLICATION_TABLE_H
#define ADMIN_FINDINGS_APPLICATION_TABLE_H

#define APPLICATION_FINDINGS(X)                                                                    \
    X(TRANSACTIONS_EXPIRED, "transactions-expired", WARNING, "application",                        \
      "{count} transactions have expired, and the broker has stopped checking them",               \
      "List them with `raftmq txn list --state expired`, and commit or roll back each.")

#define APPLICATION_FOLDS(X)

#endif
