/*
 * A model of the deletions in repair.md for the model checker Spin: two replicas, a node with a foreign block, a diverged replica, and a
 * bucket. One deletion matches all samples. It enters the log at any time, before or after the block arrives. The block's node may be
 * down or drained at any time, and the bucket may not be configured. Clocks agree.
 *
 * Each -DWITHOUT_… leaves out one rule, and must violate an assertion. test/peers/repair-model.test.ts runs all variants.
 */
#define WRITTEN 1
#define IMPORTED 2
#define DIVERGED 4

/* Sets of samples, as bits */
byte stored[2] = WRITTEN;
byte earlier = WRITTEN | DIVERGED;  /* stored before the deletion */
byte plain, exempt;                 /* in the bucket's blocks without and with an exemption */

bool logged, inLedger[2], named[2], imported[2], pending[2], fetching[2];
bool hasArrived, isUp = true, isDrained, namesBlock, isConfigured, inBucket, hasReadLedger, isFiltered, isHandedOver;

#define caughtUp(n) (inLedger[n] == logged)
#define deleted (logged -> earlier : 0)
#ifdef WITHOUT_ARRIVAL
#define precedes(n) named[n]
#else
#define precedes(n) (inLedger[n] && (named[n] || (earlier & IMPORTED)))
#endif

active [2] proctype replica() {
  byte n = _pid;
end:
  do
  :: atomic { !caughtUp(n) -> inLedger[n] = true; named[n] = namesBlock; stored[n] = 0 }
  :: atomic { hasArrived && isUp && !imported[n] -> pending[n] = true }
#ifdef WITHOUT_CATCHING_UP
  :: atomic { pending[n] && isUp -> fetching[n] = true }
#else
  :: atomic { pending[n] && isUp && caughtUp(n) -> fetching[n] = true }
#endif
  :: atomic { fetching[n] ->                                     /* install */
       stored[n] = stored[n] | (precedes(n) -> 0 : IMPORTED);
       imported[n] = true; pending[n] = false; fetching[n] = false
     }
  :: atomic { isDrained -> imported[n] = false; named[n] = false }   /* no member has the block: forget it */
  :: atomic { caughtUp(n) ->                                     /* a query */
       assert((stored[n] & deleted) == 0);
       assert(!imported[n] || ((stored[n] | deleted) & IMPORTED))
     }
  :: atomic { isConfigured && caughtUp(n) ->                     /* a round of uploads */
#ifndef WITHOUT_ADOPTING
       inBucket = inBucket || inLedger[n];
#endif
#ifdef WITHOUT_EXEMPTIONS
       plain = plain | stored[n];
#else
       if
       :: inBucket -> exempt = exempt | stored[n]
       :: else -> plain = plain | stored[n]
       fi;
#endif
#define shown (exempt | (inBucket -> 0 : plain))
       assert((shown & deleted) == 0 && (stored[n] & ~shown) == 0)
     }
  od
}

active proctype events() {
end:
  do
  :: atomic { !logged ->
       logged = true;
       namesBlock = (hasArrived && isUp) || pending[0] || imported[0];
       inBucket = isConfigured
     }
  :: atomic { isUp && !hasArrived -> hasArrived = true; earlier = earlier | (logged -> 0 : IMPORTED) }
  :: atomic { isUp = !isUp; isDrained = false }
  :: atomic { !isUp -> isDrained = true }
  :: isConfigured = !isConfigured
  :: atomic { !hasReadLedger -> hasReadLedger = true; isFiltered = inLedger[0] }
  :: atomic { hasReadLedger && !isHandedOver && caughtUp(0) && caughtUp(1) ->   /* the replicas apply the handed-over record */
       isHandedOver = true;
       if
#ifndef WITHOUT_FILTER
       :: isFiltered
#endif
#ifndef WITHOUT_REAPPLYING
       :: !isFiltered && inLedger[0]
#endif
       :: else -> stored[0] = stored[0] | DIVERGED; stored[1] = stored[1] | DIVERGED
       fi
     }
  od
}
