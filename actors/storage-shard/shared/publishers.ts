/** Publishers are numbered node × 2^32 + epoch: a node's newer epoch retires its older ones. A node outside a hive has number 0. */
export const publisherEpochs = 2 ** 32
