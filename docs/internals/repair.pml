/*
 * A model of repair.md for the model checker Spin: one shard, three nodes, and two time ranges with one sample each.
 * Nodes 0 and 1 begin with a replica. Node 2 copies one, and the planner then removes any of the three.
 * Files are damaged at any time, and a deletion of sample 0 enters the log at any time.
 *
 * Each -DWITHOUT_… leaves out one rule, and must violate an assertion. test/peers/repair-model.test.ts runs all variants.
 */
#define NODES 3
#define ALL 3
#define DELETED 1

/* Sets of samples, as bits */
byte stored[NODES];     /* in the replica's blocks, and not deleted */
byte damaged[NODES];    /* the ranges with damage that nobody has noticed */
byte losses[NODES];     /* the ranges that the manifest lists as lost */
byte deletions[NODES];  /* of these, the ones that a deletion has reached since */

bool inSync[NODES], applied[NODES], verified[NODES];
bool logged;
byte faults = 2;
byte late;              /* samples that were damaged on a verified replica: no protocol can save these from a drop */

#define readable(n) (inSync[n] -> (stored[n] & ~damaged[n]) : 0)
#define anywhere (readable(0) | readable(1) | readable(2))
#define wanted(n) (applied[n] -> (ALL & ~DELETED) : ALL)
#define surplus (inSync[0] && inSync[1] && inSync[2])

/* Reading checks the checksums. */
inline read(n, ranges) {
  if
  :: damaged[n] & ranges ->
     losses[n] = losses[n] | (damaged[n] & ranges);
     stored[n] = stored[n] & ~(damaged[n] & ranges);
     damaged[n] = damaged[n] & ~ranges;
  :: else
  fi
}

inline either(variable, one, other) {
  if
  :: variable = one
  :: variable = other
  fi
}

active [NODES] proctype replica() {
  byte n = _pid, range;
end:
  do
  :: atomic { inSync[n] && logged && !applied[n] ->              /* delete */
       applied[n] = true;
       stored[n] = stored[n] & ~DELETED;
#ifndef WITHOUT_DELETIONS
       deletions[n] = losses[n] & DELETED
#endif
     }
  :: atomic { inSync[n] && faults > 0 ->                         /* a bit flips */
       either(range, 1, 2);
       faults--;
       damaged[n] = damaged[n] | range;
       late = late | (verified[0] || verified[1] || verified[2] -> range : 0);
       range = 0
     }
  :: atomic { inSync[n] ->                                       /* a query or the scrub */
       either(range, 1, 2);
       read(n, range);
       assert((stored[n] & ~wanted(n)) == 0);                    /* deleted samples stay deleted */
       assert((wanted(n) & range & ~stored[n] & ~losses[n]) == 0);   /* a short response has a warning */
       range = 0
     }
  :: atomic { surplus && !verified[n] ->                         /* verify */
#ifndef WITHOUT_SCRUB
       read(n, ALL);
#endif
       verified[n] = losses[n] == 0
     }
  od
}

active [NODES] proctype repair() {
  byte n = _pid - NODES, peer, asked, patch, rest;
end:
  do
  :: atomic { inSync[n] && losses[n] ->
       either(peer, (n + 1) % NODES, (n + 2) % NODES);
       if
#ifdef WITHOUT_CATCHING_UP
       :: inSync[peer] ->
#else
       :: inSync[peer] && applied[peer] >= applied[n] ->
#endif
          asked = losses[n];
          read(peer, asked);
          patch = stored[peer] & asked;
          rest = losses[peer] & asked;
          /* The peer has applied a deletion that is on its way here. Leaving out its samples early is no loss. */
          patch = patch | (applied[peer] && !applied[n] -> asked & ~rest & DELETED : 0)
       :: else
       fi
     };
     atomic {                                                    /* the download has ended */
       stored[n] = stored[n] | (patch & ~deletions[n]);
       losses[n] = (losses[n] & ~asked) | rest;
       deletions[n] = deletions[n] & losses[n];
       peer = 0; asked = 0; patch = 0; rest = 0
     }
  od
}

active proctype client() { logged = true }

active proctype planner() {
  byte n, before;
  atomic { stored[0] = ALL; stored[1] = ALL; inSync[0] = true; inSync[1] = true };
  atomic {                                                       /* copy: the files as they are, damaged or not */
    either(n, 0, 1);
    stored[2] = stored[n]; damaged[2] = damaged[n]; applied[2] = applied[n];
#ifndef WITHOUT_MANIFEST
    losses[2] = losses[n]; deletions[2] = deletions[n]
#endif
  };
  atomic { inSync[2] = true; select(n : 0 .. 2) };
  atomic { verified[(n + 1) % NODES] && verified[(n + 2) % NODES] ->   /* drop */
    before = anywhere;
    inSync[n] = false;
    assert((before & ~anywhere & ~late & ~(logged -> DELETED : 0)) == 0)   /* never the last good copy */
  }
}
