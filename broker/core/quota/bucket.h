/* A token bucket that holds one second of its rate and may go into debt.
 *
 * Use is admitted while any credit is left and is then charged in full. So a request of any size
 * passes at some time, and a pull can be charged once its size is known. Times are monotonic
 * milliseconds; a rate is in units a second, 1 to 2^40. Pure. */
#ifndef BROKER_CORE_QUOTA_BUCKET_H
#define BROKER_CORE_QUOTA_BUCKET_H

#include <stdint.h>

/* A zeroed bucket is full. */
struct bucket {
    uint64_t rate;
    uint64_t used; /* The credit that is used up, in thousandths of a unit. */
    uint64_t time_ms;
    uint64_t latest;     /* The amount of the last charge. */
    uint64_t amounts[2]; /* Units charged in the second of time_ms, and in the one before. */
};

/* Returns how long a request must wait for credit, or 0. A changed rate cancels the debt from the
 * old one. */
uint64_t bucket_wait_ms(struct bucket *bucket, uint64_t rate, uint64_t now_ms);
void bucket_charge(struct bucket *bucket, uint64_t rate, uint64_t now_ms, uint64_t amount);
/* The time that the bucket needs to refill the amount of the last charge. */
uint64_t bucket_latest_ms(const struct bucket *bucket);
/* Units charged in the last whole second. */
uint64_t bucket_last_second(const struct bucket *bucket, uint64_t now_ms);
/* The time at which the bucket will be full again. */
uint64_t bucket_full_ms(const struct bucket *bucket);

#endif
