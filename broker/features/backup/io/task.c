#include "broker/features/backup/io/uploader_internal.h"
#include "common/base/states.h"

enum { BACKOFF_FIRST_MS = 200, BACKOFF_DOUBLINGS = 5 };

static const struct state_rule states[] = {
    [TASK_IDLE] = {"idle", STATE_BIT(TASK_WORKING) | STATE_BIT(TASK_RECORDING)},
    [TASK_WORKING] = {"working", STATE_BIT(TASK_IDLE)},
    [TASK_RECORDING] = {"recording", STATE_BIT(TASK_PROPOSED) | STATE_BIT(TASK_IDLE)},
    [TASK_PROPOSED] = {"proposed", STATE_BIT(TASK_IDLE)},
};

static void enter(struct task *task, enum task_state state)
{
    state_check(states, task->state, state);
    task->state = state;
}

uint64_t uploader_now_ms(void)
{
    return clock_monotonic_ms(clock_system());
}

bool task_begin(struct task *task)
{
    const struct group_host *host = task->uploader->host;
    if (task->state != TASK_IDLE || uploader_now_ms() < task->due_ms) {
        return false;
    }
    task->known = *machine_backup(host->machine);
    task->place = (struct backup_place){task->known.lineage, host->group->name};
    task->writer = backup_current_writer(&task->known);
    return true;
}

static bool is_current(const struct task *task)
{
    const struct broker *broker = &task->uploader->host->broker;
    return !broker->stopping && broker_leads(broker) &&
           broker->state.term == task->uploader->sign_in.term &&
           backup_current_writer(machine_backup(broker->machine)).id == task->writer.id;
}

void task_finish(struct task *task, enum status status)
{
    enter(task, TASK_IDLE);
    if (status != STATUS_OK) {
        unsigned doublings =
            task->failures < BACKOFF_DOUBLINGS ? task->failures : BACKOFF_DOUBLINGS;
        task->due_ms = uploader_now_ms() + ((uint64_t)BACKOFF_FIRST_MS << doublings);
        task->failures++;
    } else if (task->next != NULL && is_current(task)) {
        task->next(task);
    } else {
        task->failures = 0;
    }
}

static enum status run_job(struct archive_job *job, struct archive *archive)
{
    struct task *task = CONTAINER_OF(job, struct task, job);
    return task->run(task, archive, &job->call);
}

static void on_job_done(struct archive_job *job, enum status status)
{
    task_finish(CONTAINER_OF(job, struct task, job), status);
}

void task_submit(struct task *task, enum archive_lane lane, task_job *run, task_step *next)
{
    const struct archive_ports *ports = &task->uploader->host->ports.archive;
    enter(task, TASK_WORKING);
    task->run = run;
    task->next = next;
    task->job = (struct archive_job){.lane = lane, .run = run_job, .done = on_job_done};
    ports->submit(ports->context, &task->job);
}

static void on_recorded(struct broker *broker, const struct waiter *waiter,
                        const struct operation *operation, const struct operation_result *result)
{
    struct task *task = waiter->context;
    (void)broker;
    (void)operation;
    task->failures = result->status == STATUS_OK ? 0 : task->failures;
    task_finish(task, result->status);
}

void task_tick(struct task *task)
{
    struct broker *broker = &task->uploader->host->broker;
    struct buf *entry = NULL;
    if (task->state != TASK_RECORDING) {
        return;
    }
    if (!broker_leads(broker)) {
        task_finish(task, STATUS_NOT_LEADER);
    } else if (proposer_begin(&broker->proposer, 2 * (size_t)BACKUP_BODY_SIZE, &entry) ==
               STATUS_OK) {
        enter(task, TASK_PROPOSED);
        entry_put_backup(entry, &task->record);
        proposer_add(&broker->proposer, &(struct waiter){.done = on_recorded, .context = task});
    }
}

void task_record(struct task *task, struct operation_backup record, task_step *next)
{
    enter(task, TASK_RECORDING);
    task->record = record;
    task->record.writer = task->writer.id;
    task->next = next;
    task_tick(task);
}
