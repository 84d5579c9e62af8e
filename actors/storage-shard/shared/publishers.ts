/**
 * A publisher is one run of a node's appender. Its id is node × 2^32 + epoch, and a node's newer epoch supersedes its older ones. A node
 * outside a hive has number 0.
 */
export const publisherEpochs = 2 ** 32
