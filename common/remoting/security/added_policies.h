/* A grant that adds to a user's rights. Other grants replace those on the same resource. */
#ifndef COMMON_REMOTING_SECURITY_ADDED_POLICIES_H
#define COMMON_REMOTING_SECURITY_ADDED_POLICIES_H

/* The body of such an AUTH_CREATE_ACL has this member in place of "policies". A broker that does
 * not know it therefore rejects the request, where it would ignore a flag and remove rights. */
#define ADDED_POLICIES "rmqAddedPolicies"

#endif
