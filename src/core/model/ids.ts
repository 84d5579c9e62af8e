// Types for the three kinds of numbers that a hive passes around, so that the compiler rejects one in the place of
// another. The field `kind` does not exist at run time. It is optional, so that a plain number, such as an array index
// or the result of arithmetic, is accepted for each of the types.

/** A node's number in its hive. Numbers start at 1; 0 stands for no node. */
export type NodeId = number & { readonly kind?: 'node' }
/** A shard's number, from 0. */
export type ShardId = number & { readonly kind?: 'shard' }
/** A record's position in the log of its shard. */
export type Offset = number & { readonly kind?: 'offset' }
