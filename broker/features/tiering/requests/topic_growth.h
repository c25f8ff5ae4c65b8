/* Estimates how each topic's use of the local disks will grow, from its rate of sends and the rules
 * of retention. Only the leader knows the rates. Loop thread only. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_TOPIC_GROWTH_H
#define BROKER_FEATURES_TIERING_REQUESTS_TOPIC_GROWTH_H

#include "broker/core/broker.h"

struct topic_outlook {
    double bytes_per_day; /* What is sent, less what expires. */
    /* Until retention ends the growth; at most OUTLOOK_ENDLESS, or an hour of a brief rate. */
    double bytes_left;
};

#define OUTLOOK_ENDLESS 9e15 /* Still exact in JavaScript. */

/* For how many days the log keeps a message at the present rates. Walks all topics. */
double outlook_log_days(const struct broker *broker);

struct topic_outlook topic_outlook(const struct broker *broker, const struct topic *topic,
                                   double log_days);

#endif
