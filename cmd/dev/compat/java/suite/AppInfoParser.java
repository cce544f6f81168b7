package org.apache.kafka.common.utils;

/** The file connectors, whose newest release is 4.3.1, ask this class for a version; Kafka 4.4.0 has it elsewhere. */
public final class AppInfoParser {
    private AppInfoParser() {}

    public static String getVersion() {
        return org.apache.kafka.common.utils.internals.AppInfoParser.getVersion();
    }
}
