/* The upload at a clean stop. A cluster may stop in any order, and its last replicas have no leader
 * that could upload or record anything. So every replica that stops archives the committed entries
 * that no record covers, under the name of the writer of their term, and then a statement. */
#ifndef BROKER_FEATURES_BACKUP_IO_FINAL_UPLOAD_H
#define BROKER_FEATURES_BACKUP_IO_FINAL_UPLOAD_H

struct final_upload;
struct uploader;

/* Loop thread, when no client is left and the replica is still open. NULL if there is nothing to
 * do, also for NULL. */
struct final_upload *final_upload_plan(const struct uploader *uploader);

/* Reads the log's files, once the loop has ended, and frees the plan. It blocks. It gives up
 * at the first failure or on a long backlog, and logs that. Accepts NULL. */
void final_upload_run(struct final_upload *upload);

#endif
