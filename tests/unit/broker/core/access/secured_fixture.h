/* A leader and a follower at the highest feature level, with authentication and authorization.
 * `admin` is a super user. The users "ann" and "bob" may do anything to topics and groups that
 * begin with T and G. */
#ifndef TESTS_UNIT_BROKER_CORE_ACCESS_SECURED_FIXTURE_H
#define TESTS_UNIT_BROKER_CORE_ACCESS_SECURED_FIXTURE_H

#include "tests/support/broker_expect.h"

/* Of the test that runs. */
extern struct harness *harness;
extern struct harness_replica *leader;
extern struct harness_replica *follower;
extern struct harness_pipe *admin;

#define SECURED_TEST(name) cmocka_unit_test_setup_teardown(name, secured_open, secured_close)

int secured_open(void **state);
int secured_close(void **state);

/* `more` is further members of its JSON record, each after a comma; NULL deletes the user. */
void put_user(const char *name, const char *secret, const char *more);
/* For `more`: the rights of "ann". */
extern const char usual_rights[];
#define NO_RIGHTS ",\"policies\":[]"

/* Signs as that user, whose secret is "secret"; NULL: not at all. Lasts until the test ends. */
struct harness_pipe *connect_as(struct harness_replica *replica, const char *user);
void disconnect(struct harness_pipe *pipe);

/* Commit, and expect this response to the last request, whose opaque is 1. */
struct command expect_code(struct harness_pipe *pipe, int32_t code);
/* Messages ever stored in queue 0. */
int64_t stored_in(const char *topic);

#endif
