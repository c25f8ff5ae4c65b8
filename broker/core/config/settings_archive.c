#include "broker/core/config/settings_archive.h"

#include "common/base/config.h"

enum { WRITE_RATE_MIN = LIMITS_PICK(1024, 1) * 1024 };

static enum status read_style(const struct config *config, enum s3_style *style)
{
    return s3_style_parse(config_text(config, "archiveS3AddressStyle"), style)
               ? STATUS_OK
               : config_reject(config, "archiveS3AddressStyle", "use auto, path or virtual");
}

static enum status check_encryption(const struct config *config,
                                    const struct object_store_options *store)
{
    bool kms =
        strcmp(store->encryption, "aws:kms") == 0 || strcmp(store->encryption, "aws:kms:dsse") == 0;
    if (!kms && object_option_set(store->encryption) && strcmp(store->encryption, "AES256") != 0) {
        return config_reject(config, "archiveS3Encryption", "use AES256, aws:kms or aws:kms:dsse");
    }
    return !kms && object_option_set(store->kms_key)
               ? config_reject(config, "archiveS3KmsKeyId", "it needs archiveS3Encryption=aws:kms")
               : STATUS_OK;
}

enum status settings_read_archive(struct settings *settings)
{
    static const char *const paths[] = {"archiveKeyFile", "archiveS3CredentialsFile",
                                        "archiveS3TrustFile"};
    struct config *config = settings->config;
    struct archive_settings *archive = &settings->archive;
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        if (config_anchor_path(config, paths[i]) != STATUS_OK) {
            return STATUS_INVALID_ARGUMENT;
        }
    }
    archive->options.key_file = config_text(config, "archiveKeyFile");
    archive->options.store = (struct object_store_options){
        .url = config_text(config, "archiveUrl"),
        .endpoint = config_text(config, "archiveS3Endpoint"),
        .region = config_text(config, "archiveS3Region"),
        .credentials_file = config_text(config, "archiveS3CredentialsFile"),
        .trust_file = config_text(config, "archiveS3TrustFile"),
        .encryption = config_text(config, "archiveS3Encryption"),
        .kms_key = config_text(config, "archiveS3KmsKeyId"),
        .write_rate = (uint64_t)config_integer(config, "archiveBytesPerSecond"),
    };
    archive->options.read_only = config_boolean(config, "archiveReadOnly");
    archive->enabled = object_option_set(archive->options.store.url);
    archive->interval_ms = (uint64_t)config_integer(config, "archiveIntervalMs");
    archive->restore_window_ms = (uint64_t)config_integer(config, "archiveRestoreWindowMs");
    if (!archive->enabled && object_option_set(archive->options.store.endpoint)) {
        return config_reject(config, "archiveS3Endpoint", "it needs archiveUrl=s3://BUCKET/PREFIX");
    }
    if (!archive->enabled && config_integer(config, "localReservedTimeMs") != 0) {
        return config_reject(config, "localReservedTimeMs", "it needs archiveUrl");
    }
    if (archive->options.store.write_rate > 0 &&
        archive->options.store.write_rate < WRITE_RATE_MIN) {
        return config_reject(config, "archiveBytesPerSecond",
                             "use at least 1MiB, or 0 for no limit");
    }
    enum status status = check_encryption(config, &archive->options.store);
    if (status != STATUS_OK) {
        return status;
    }
    return read_style(config, &archive->options.store.style);
}
