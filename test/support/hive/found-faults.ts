// The cases that test/sim/hive.test.ts runs again.
import type { Fault } from '../../../src/server/simulation/faults.ts'

/** What once broke a promise, with the seed, and the faults that are left of it; without them, all that the seed plans. */
export const found: Readonly<
  Record<string, Readonly<{ seed: number; isSending?: boolean; hasAbsences?: boolean; faults?: readonly Partial<Fault>[] }>>
> = {
  'a node that was drained dropped what only its partial copy had': { seed: 5200897 },
  'a node that was being drained lost contact, and answered without what others had written since': {
    seed: 8701153,
    faults: [
      { kind: 'service discovery does not answer a node', who: 'a', other: 'b', shard: 1, degree: 0.8, atMs: 23_764, forMs: 14_600 },
      { kind: 'a node is drained', who: 'a', other: 'b', shard: 0, degree: 0.26, atMs: 24_994, forMs: 3_300 },
      { kind: 'node is cut off from NATS', who: 'a', other: 'c', shard: 2, degree: 0.76, atMs: 25_619, forMs: 12_300 },
    ],
  },
  'a node lost contact just as the one for which it stood in came back, and answered without what that one had acknowledged': {
    seed: 18,
    faults: [
      { kind: 'node is cut off from NATS', who: 'a', atMs: 18_000, forMs: 22_466 },
      { kind: 'node is cut off from NATS', who: 'b', atMs: 40_620, forMs: 12_000 },
    ],
  },
  'a node that had been cut off with its NATS server answered from a copy whose log had no leader yet': {
    seed: 1,
    faults: [{ kind: 'node is cut off together with its NATS server', who: 'a', shard: 3, degree: 1, atMs: 20_000, forMs: 20_000 }],
  },
  'such a node lost its server, too, and took the others for dead since before': {
    seed: 1167,
    faults: [
      { kind: 'node is cut off together with its NATS server', who: 'b', shard: 1, degree: 0.81, atMs: 39_629, forMs: 23_653 },
      { kind: 'node is cut off from everyone', who: 'b', atMs: 54_855, forMs: 7_486 },
    ],
  },
  'a rule group that had waited for samples twice counted as too slow, and left out a slot': {
    seed: 2073,
    faults: [{ kind: 'node is cut off together with its NATS server', who: 'a', shard: 0, degree: 0.94, atMs: 16_771, forMs: 46_477 }],
  },
  'a copy had missed a record, whose log then had no leader, and the node that had acknowledged it crashed': {
    seed: 9305782,
    faults: [
      { kind: 'node is cut off together with its NATS server', who: 'b', shard: 2, degree: 0.85, atMs: 28_750, forMs: 709 },
      { kind: 'node crashes', who: 'a', atMs: 30_350, forMs: 8_994 },
    ],
  },
  'a whole copy lacked the blocks that had the names of those of a partial one': {
    seed: 168,
    hasAbsences: true,
    faults: [
      { kind: 'node stands still', who: 'b', other: 'a', shard: 1, degree: 0.3, atMs: 91_431, forMs: 93_687 },
      { kind: 'node stands still', who: 'a', other: 'b', shard: 0, degree: 0.66, atMs: 138_370, forMs: 61_951 },
    ],
  },
  'a lone node behind a split took a silent one for dead, which had returned': {
    seed: 521,
    hasAbsences: true,
    faults: [
      { kind: 'a node is drained', who: 'c', other: 'a', shard: 3, degree: 0.68, atMs: 30_352, forMs: 4_382 },
      { kind: 'node stands still', who: 'a', other: 'b', shard: 2, degree: 0.24, atMs: 45_724, forMs: 56_735 },
      { kind: 'node is cut off together with its NATS server', who: 'b', other: 'a', shard: 2, degree: 0.5, atMs: 76_990, forMs: 96_256 },
    ],
  },
  'nodes joined while the only member was cut off, which answered without their samples': {
    seed: 9804435,
    hasAbsences: true,
    faults: [
      { kind: 'a node is drained', who: 'c', atMs: 27_416, forMs: 771 },
      { kind: 'a node is drained', who: 'a', atMs: 28_172, forMs: 36_575 },
      { kind: 'more nodes crash than there are copies', who: 'a', other: 'c', atMs: 86_249, forMs: 96_534 },
      { kind: 'node is cut off from everyone', who: 'b', atMs: 93_516, forMs: 1_235 },
      { kind: 'node is cut off from everyone', who: 'b', atMs: 165_942, forMs: 45_635 },
    ],
  },
  'a node that was left on the old servers wrote the restored table there, and writers never reached the log again': {
    seed: 9901687,
    faults: [
      { kind: 'nodes move to other NATS servers', who: 'a', other: 'c', shard: 2, degree: 0.3735498492174233, atMs: 16_955, forMs: 16_866 },
      { kind: 'node stands still', who: 'c', other: 'a', shard: 2, degree: 0.9278922821253374, atMs: 19_695, forMs: 26_890 },
      { kind: 'NATS loses questions and answers', who: 'c', other: 'a', shard: 0, degree: 0.5887274435024047, atMs: 34_539, forMs: 18_919 },
      { kind: 'a node is drained', who: 'a', other: 'c', shard: 3, degree: 0.2546144218845283, atMs: 37_308, forMs: 24_911 },
    ],
  },
  'the partial copy was planned for a node that had no place for it, and an alert expired': {
    seed: 9906850,
    hasAbsences: true,
    faults: [
      { kind: 'nodes move to other NATS servers', who: 'b', other: 'a', shard: 2, degree: 0.208, atMs: 29_729, forMs: 34_954 },
      { kind: 'node is cut off from everyone', who: 'c', other: 'b', shard: 0, degree: 0.2189, atMs: 58_070, forMs: 123_320 },
      { kind: 'more nodes crash than there are copies', who: 'c', other: 'a', shard: 2, degree: 0.7733, atMs: 146_103, forMs: 37_036 },
    ],
  },
  'a node came back with its server, took the others for lost, and made its old copy the only one': {
    seed: 10001317,
    hasAbsences: true,
    faults: [
      { kind: 'a node joins', who: 'c', other: 'b', shard: 2, degree: 0.5128938112812934, atMs: 43_504, forMs: 4_122 },
      {
        kind: 'node is cut off together with its NATS server',
        who: 'a',
        other: 'c',
        shard: 0,
        degree: 0.7827136715986193,
        atMs: 50_083,
        forMs: 113_761,
      },
      {
        kind: 'more nodes crash than there are copies',
        who: 'b',
        other: 'c',
        shard: 0,
        degree: 0.9310714398618902,
        atMs: 141_104,
        forMs: 14_196,
      },
    ],
  },
  'a node that was cut off answered without a sample that was written late': {
    seed: 10108178,
    hasAbsences: true,
    faults: [
      { kind: 'node stands still', who: 'b', other: 'c', shard: 2, degree: 0.7091287834399552, atMs: 59_076, forMs: 135_845 },
      { kind: 'node is cut off from everyone', who: 'c', other: 'b', shard: 0, degree: 0.9456178793535933, atMs: 194_655, forMs: 12_694 },
    ],
  },
  'a node had restored a firing alert, and did not send it before its next, slow evaluation': {
    seed: 10201739,
    hasAbsences: true,
    faults: [
      { kind: 'node is cut off from everyone', who: 'c', other: 'a', shard: 1, degree: 0.36957947385300494, atMs: 65_953, forMs: 113_682 },
      {
        kind: 'more nodes crash than there are copies',
        who: 'b',
        other: 'c',
        shard: 0,
        degree: 0.9296919370268629,
        atMs: 84_971,
        forMs: 51_703,
      },
      { kind: 'node stands still', who: 'a', other: 'c', shard: 3, degree: 0.7262621425252929, atMs: 131_025, forMs: 82_088 },
    ],
  },
  'a node that caught up with old slots ended an alert that had begun after them': {
    seed: 10305490,
    hasAbsences: true,
    faults: [
      {
        kind: 'two nodes are cut off from NATS and the others',
        who: 'a',
        other: 'c',
        shard: 2,
        degree: 0.0987208442493529,
        atMs: 23_074,
        forMs: 28_576,
      },
      {
        kind: 'node is cut off together with its NATS server',
        who: 'c',
        other: 'a',
        shard: 3,
        degree: 0.25358311631364294,
        atMs: 51_321,
        forMs: 30_972,
      },
    ],
  },
  'a first node came back with its server just after its stand-in had lost contact, and acknowledged at once': {
    seed: 10406170,
    faults: [
      { kind: 'clock of a node is set', who: 'a', other: 'b', shard: 0, degree: 0.4338347042133882, atMs: 15_629, forMs: 10_713 },
      { kind: 'requests fail and are slow', who: 'a', other: 'c', shard: 0, degree: 0.3965767073338202, atMs: 16_572, forMs: 9_302 },
      {
        kind: 'node is cut off together with its NATS server',
        who: 'a',
        other: 'c',
        shard: 1,
        degree: 0.18442692145162487,
        atMs: 16_829,
        forMs: 41_129,
      },
      { kind: 'node stands still', who: 'c', other: 'b', shard: 0, degree: 0.17566326530297527, atMs: 42_923, forMs: 8_018 },
      { kind: 'node is cut off from everyone', who: 'b', other: 'a', shard: 1, degree: 0.7809075000348396, atMs: 57_449, forMs: 5_373 },
    ],
  },
  'a partial copy acknowledged a sample that was too old for the whole ones': {
    seed: 10602099,
    hasAbsences: true,
    faults: [
      { kind: 'requests fail and are slow', who: 'c', other: 'a', shard: 3, degree: 0.6089800606114041, atMs: 39_720, forMs: 5_028 },
      { kind: 'node stands still', who: 'c', other: 'a', shard: 0, degree: 0.5055499992461224, atMs: 53_281, forMs: 157_061 },
      { kind: 'node is cut off from everyone', who: 'b', other: 'a', shard: 3, degree: 0.4093489025590913, atMs: 53_356, forMs: 131_975 },
      { kind: 'node stands still', who: 'a', other: 'c', shard: 2, degree: 0.15649725626449762, atMs: 126_577, forMs: 85_386 },
    ],
  },
  'the only node that knew of an alert stood still just before the others came back': {
    seed: 10700054,
    hasAbsences: true,
    faults: [
      {
        kind: 'more nodes crash than there are copies',
        who: 'b',
        other: 'c',
        shard: 0,
        degree: 0.24741275512099825,
        atMs: 45_053,
        forMs: 69_145,
      },
      { kind: 'node stands still', who: 'a', other: 'c', shard: 0, degree: 0.9846976161972594, atMs: 113_611, forMs: 93_481 },
    ],
  },
  'all nodes crashed, and the first one that came back knew of no alert': {
    seed: 10801295,
    hasAbsences: true,
    faults: [
      {
        kind: 'node is cut off together with its NATS server',
        who: 'c',
        other: 'a',
        shard: 0,
        degree: 0.37245955064340197,
        atMs: 112_296,
        forMs: 25_596,
      },
      { kind: 'node crashes', who: 'a', other: 'c', shard: 1, degree: 0.6283106686892527, atMs: 112_806, forMs: 78_738 },
      {
        kind: 'more nodes crash than there are copies',
        who: 'c',
        other: 'b',
        shard: 1,
        degree: 0.0889568170128614,
        atMs: 114_352,
        forMs: 7_375,
      },
      { kind: 'node is cut off from everyone', who: 'b', other: 'a', shard: 0, degree: 0.9395906603458141, atMs: 116_673, forMs: 4_441 },
    ],
  },
  'a new node founded its own hive on empty servers, which kept the members out': {
    seed: 10904690,
    hasAbsences: true,
    faults: [
      { kind: 'node crashes', who: 'b', other: 'c', shard: 2, degree: 0.5667593109010138, atMs: 18_522, forMs: 31_910 },
      { kind: 'NATS loses its storage', who: 'a', other: 'b', shard: 0, degree: 0.6549687401934567, atMs: 32_194, forMs: 4_840 },
      {
        kind: 'more nodes crash than there are copies',
        who: 'a',
        other: 'c',
        shard: 2,
        degree: 0.39946981942965853,
        atMs: 42_280,
        forMs: 27_916,
      },
      { kind: 'a node joins', who: 'a', other: 'b', shard: 2, degree: 0.5254827466403632, atMs: 44_481, forMs: 7_513 },
    ],
  },
  'an alert expired while the node that took it over waited for samples': {
    seed: 380,
    hasAbsences: true,
    faults: [
      { kind: 'node is cut off together with its NATS server', who: 'b', other: 'c', shard: 1, degree: 0.97, atMs: 151_770, forMs: 49_455 },
      { kind: 'more nodes crash than there are copies', who: 'c', other: 'a', shard: 1, degree: 0.92, atMs: 154_562, forMs: 24_808 },
    ],
  },
  'a group that had moved away waited for samples, and delayed those that came': {
    seed: 122,
    hasAbsences: true,
    faults: [
      { kind: 'nodes move to other NATS servers', who: 'c', other: 'a', shard: 2, degree: 0.84, atMs: 44_626, forMs: 9_981 },
      { kind: 'more nodes crash than there are copies', who: 'c', other: 'b', shard: 1, degree: 0.82, atMs: 58_524, forMs: 150_105 },
    ],
  },
  'a copy of a lost log was named partial, skipped into the new log, and never handed over its samples': {
    seed: 9413682,
    hasAbsences: true,
    faults: [
      { kind: 'NATS loses its storage', who: 'a', other: 'c', shard: 2, degree: 0.43, atMs: 46_182, forMs: 9_210 },
      { kind: 'node is cut off together with its NATS server', who: 'c', other: 'b', shard: 3, degree: 0.9, atMs: 54_698, forMs: 157_707 },
      { kind: 'node crashes', who: 'a', other: 'c', shard: 2, degree: 0.89, atMs: 98_840, forMs: 106_173 },
      { kind: 'node stands still', who: 'c', other: 'a', shard: 1, degree: 0.98, atMs: 172_289, forMs: 35_032 },
    ],
  },
  'two nodes without NATS took the third for dead, which had returned on the other side': {
    seed: 9500434,
    faults: [
      { kind: 'node crashes', who: 'a', other: 'c', shard: 3, degree: 0.58, atMs: 27_640, forMs: 12_143 },
      { kind: 'two nodes are cut off from NATS and the others', who: 'b', other: 'c', shard: 2, degree: 0.66, atMs: 33_781, forMs: 25_114 },
    ],
  },
  'a node came back with its NATS server, and stood in for one that had lost contact only just now': {
    seed: 9505670,
    faults: [
      { kind: 'messages are lost, late and doubled', who: 'c', other: 'a', shard: 2, degree: 0.37, atMs: 17_050, forMs: 4_373 },
      { kind: 'node is cut off together with its NATS server', who: 'b', other: 'a', shard: 2, degree: 0.24, atMs: 20_627, forMs: 15_373 },
      { kind: 'node is cut off from everyone', who: 'c', other: 'a', shard: 0, degree: 0.98, atMs: 28_076, forMs: 3_651 },
      { kind: 'node is cut off from NATS', who: 'a', other: 'c', shard: 1, degree: 0.88, atMs: 35_699, forMs: 3_037 },
    ],
  },
  'NATS lost its storage, and both nodes with a shard crashed within a second': {
    seed: 9607668,
    hasAbsences: true,
    faults: [
      { kind: 'NATS is away', who: 'b', other: 'a', shard: 2, degree: 0.86, atMs: 32_136, forMs: 2_788 },
      { kind: 'NATS loses its storage', who: 'a', other: 'c', shard: 2, degree: 0.35, atMs: 50_812, forMs: 13_665 },
      { kind: 'more nodes crash than there are copies', who: 'a', other: 'b', shard: 1, degree: 0.36, atMs: 51_553, forMs: 42_750 },
    ],
  },
  'the others were drained while a node was cut off, which then answered before it had caught up': {
    seed: 9700552,
    faults: [
      { kind: 'node is cut off together with its NATS server', who: 'a', other: 'b', shard: 0, degree: 0.86, atMs: 30_490, forMs: 31_595 },
      { kind: 'a node is drained', who: 'b', other: 'a', shard: 2, degree: 0.91, atMs: 39_109, forMs: 1_553 },
      { kind: 'a node is drained', who: 'c', other: 'a', shard: 1, degree: 0.08, atMs: 44_670, forMs: 3_262 },
    ],
  },
  'an alert stayed pending on the node that took it over, so that nobody told its end': {
    seed: 9000083,
    faults: [
      { kind: 'an Alertmanager crashes', who: '10.0.1.1', atMs: 28_462, forMs: 14_961 },
      { kind: 'a node joins', atMs: 47_091, forMs: 12_026 },
      { kind: 'NATS loses its storage', atMs: 50_107, forMs: 4_236 },
      { kind: 'an Alertmanager crashes', who: '10.0.1.2', atMs: 57_970, forMs: 5_779 },
    ],
  },
  'both nodes with a shard crashed while NATS was away, and answered without what they had acknowledged': {
    seed: 9000231,
    faults: [
      { kind: 'node is cut off from NATS', who: 'b', atMs: 26_344, forMs: 10_552 },
      { kind: 'NATS is away', atMs: 35_435, forMs: 21_150 },
      { kind: 'more nodes crash than there are copies', who: 'c', other: 'a', atMs: 35_804, forMs: 6_231 },
    ],
  },
  'a node that was back took the answers for other shards as a sign that it lacked nothing old of one without a leader': {
    seed: 9100266,
    faults: [
      { kind: 'node is cut off from everyone', who: 'a', atMs: 35_873, forMs: 12_602 },
      { kind: 'a stream has no leader', shard: 3, atMs: 46_116, forMs: 13_824 },
    ],
  },
  'the end of an alert was not sent again, because the alert was pending for a moment': { seed: 9201599 },
  'nobody told the end of an alert that had fired on a node which had the rule only for a moment': { seed: 9201601 },
  'a copy that was made of a lost log replaced the whole ones': {
    seed: 7000475,
    faults: [
      { kind: 'NATS loses its storage', who: 'b', atMs: 49_199, forMs: 4_500 },
      { kind: 'node does not reach another', who: 'b', other: 'c', atMs: 51_190, forMs: 10_100 },
      { kind: 'a node is drained', who: 'b', atMs: 51_315, forMs: 4_700 },
      { kind: 'a node is drained', who: 'c', atMs: 54_552, forMs: 5_100 },
    ],
  },
  'a node that had missed its place in the table dropped the only copy of a record': {
    seed: 7010598,
    faults: [
      { kind: 'messages are lost, late and doubled', who: 'c', other: 'b', shard: 1, atMs: 41_371, forMs: 13_000, degree: 1 },
      { kind: 'disk is full', who: 'c', other: 'b', atMs: 47_626, forMs: 14_500, degree: 0.35 },
      { kind: 'nodes move to other NATS servers', who: 'a', other: 'c', shard: 2, atMs: 48_690, forMs: 15_300, degree: 0.65 },
    ],
  },
  'a sample was stored in the series that its number had stood for': {
    seed: 8010090,
    faults: [
      { kind: 'a node joins', who: 'a', other: 'c', shard: 2, atMs: 16_266, forMs: 6_200, degree: 0.97 },
      { kind: 'nodes move to other NATS servers', who: 'c', other: 'a', shard: 1, atMs: 31_640, forMs: 31_400, degree: 0.98 },
      { kind: 'node does not reach another', who: 'b', other: 'a', shard: 2, atMs: 55_413, forMs: 3_800, degree: 0.77 },
    ],
  },
  'a node that had just reached the servers again answered writers for the first one': {
    seed: 8021369,
    faults: [
      { kind: 'node is cut off from NATS', who: 'a', other: 'b', atMs: 15_216, forMs: 8_200, degree: 0.13 },
      { kind: 'two nodes are cut off from NATS and the others', who: 'b', other: 'a', atMs: 22_106, forMs: 6_500, degree: 0.28 },
      { kind: 'node is cut off from NATS', who: 'a', other: 'c', shard: 3, atMs: 33_269, forMs: 18_400, degree: 0.42 },
    ],
  },
  'a node answered for a lost log, and the copy with more records was that of a drained node': {
    seed: 8313095,
    faults: [
      { kind: 'a node is drained', who: 'c', other: 'a', shard: 3, atMs: 21_877, forMs: 1_300, degree: 0.33 },
      { kind: 'node crashes', who: 'b', other: 'a', atMs: 27_814, forMs: 7_600, degree: 0.4 },
      { kind: 'NATS loses its storage', who: 'a', other: 'c', shard: 2, atMs: 35_380, forMs: 19_200, degree: 0.42 },
      { kind: 'a node is drained', who: 'a', other: 'b', shard: 2, atMs: 42_187, forMs: 3_800, degree: 0.06 },
      { kind: 'NATS is away', who: 'a', other: 'c', shard: 1, atMs: 47_050, forMs: 1_300, degree: 0.07 },
    ],
  },
  'a node answered for a lost log, and the copy with more records was away': {
    seed: 8210814,
    faults: [
      { kind: 'node is cut off from NATS', who: 'c', other: 'b', shard: 2, atMs: 18_586, forMs: 2_600, degree: 0.27 },
      { kind: 'nodes move to other NATS servers', who: 'a', other: 'b', shard: 2, atMs: 29_353, forMs: 9_600, degree: 0.25 },
      { kind: 'NATS is away', who: 'b', other: 'a', atMs: 29_806, forMs: 1_000, degree: 0.11 },
      { kind: 'node stands still', who: 'a', other: 'b', shard: 2, atMs: 29_866, forMs: 11_600, degree: 0.44 },
      { kind: 'node crashes', who: 'b', other: 'c', atMs: 53_188, forMs: 8_100, degree: 0.87 },
    ],
  },
  'a rule lost a slot, because the node that took it over could not see what others had written': {
    seed: 8110060,
    faults: [
      { kind: 'node stands still', who: 'c', other: 'a', shard: 3, atMs: 26_203, forMs: 33_492, degree: 0.96 },
      { kind: 'nodes move to other NATS servers', who: 'a', other: 'b', shard: 1, atMs: 31_580, forMs: 10_410, degree: 0.23 },
    ],
  },
  'a copy of a log that had been replaced was made anew for ever': {
    seed: 8040869,
    faults: [
      { kind: 'nodes move to other NATS servers', who: 'b', other: 'c', shard: 1, atMs: 23_340, forMs: 3_200, degree: 0.99 },
      { kind: 'a node joins', who: 'b', other: 'c', shard: 1, atMs: 24_392, forMs: 7_000, degree: 0.76 },
      { kind: 'disk is full', who: 'b', other: 'c', atMs: 33_082, forMs: 12_500, degree: 0.27 },
    ],
  },
  'a query waited for a node that the network did not reach': {
    seed: 4,
    faults: [{ kind: 'node does not reach another', who: 'b', other: 'a', atMs: 25_000, forMs: 25_000 }],
  },
  'targets of a node that service discovery did not answer were nobody’s': {
    seed: 1,
    faults: [
      { kind: 'service discovery does not answer a node', who: 'b', atMs: 20_000, forMs: 45_000 },
      { kind: 'node crashes', who: 'b', atMs: 21_000, forMs: 2_000 },
    ],
  },
  'copies chose differently between two scrapes of one slot': {
    seed: 77,
    faults: [
      { kind: 'a node joins', atMs: 44_561, forMs: 12_700 },
      { kind: 'NATS is away', atMs: 45_618, forMs: 6_527 },
      { kind: 'node is cut off from NATS', who: 'b', atMs: 59_983, forMs: 3_324 },
    ],
  },
  'an alert that had ended once did not fire again after its rule had come to another node': {
    seed: 1607,
    faults: [
      { kind: 'requests fail and are slow', who: 'b', other: 'a', shard: 2, atMs: 17_000, forMs: 6_800, degree: 0.42 },
      { kind: 'a node is drained', who: 'c', other: 'a', shard: 2, atMs: 57_111, forMs: 6_594 },
    ],
  },
  'a record that was sent twice had released its series the first time': {
    seed: 1248,
    faults: [
      { kind: 'NATS loses questions and answers', who: 'b', other: 'a', shard: 2, atMs: 44_419, forMs: 10_304, degree: 0.13 },
      { kind: 'a node is drained', who: 'b', other: 'a', shard: 1, atMs: 49_769, forMs: 675 },
    ],
  },
  'a node went on with work of another one that had come back while it stood still': {
    seed: 92,
    faults: [
      { kind: 'a node is drained', who: 'a', atMs: 17_998, forMs: 6_600 },
      { kind: 'node crashes', who: 'b', atMs: 20_584, forMs: 29_400 },
      { kind: 'node stands still', who: 'c', atMs: 35_406, forMs: 10_700 },
    ],
  },
  'a node without NATS answered with its own copy, though it reached better ones': {
    seed: 129,
    faults: [{ kind: 'node is cut off from NATS', who: 'c', atMs: 40_935, forMs: 14_600 }],
  },
  'a node without NATS did not know that a copy had gone to another node': {
    seed: 100221,
    faults: [
      { kind: 'node is cut off from NATS', who: 'c', other: 'a', shard: 3, atMs: 28_660, forMs: 32_454 },
      { kind: 'a node is drained', who: 'a', other: 'c', shard: 0, atMs: 37_777, forMs: 2_951 },
    ],
  },
  'a node that had just joined believed one without NATS': {
    seed: 100995,
    faults: [
      { kind: 'NATS loses questions and answers', who: 'c', other: 'b', shard: 3, atMs: 22_054, forMs: 2_728, degree: 0.09442871296454247 },
      { kind: 'node is cut off from NATS', who: 'c', other: 'a', shard: 1, atMs: 29_042, forMs: 31_728 },
      { kind: 'NATS loses questions and answers', who: 'b', other: 'c', shard: 0, atMs: 29_579, forMs: 12_228, degree: 0.6076582086655906 },
      { kind: 'a node joins', who: 'b', other: 'a', shard: 3, atMs: 49_914, forMs: 9_600 },
    ],
  },
  'a node without NATS that was drained went on answering': {
    seed: 105149,
    faults: [
      { kind: 'node is cut off from NATS', who: 'c', other: 'a', shard: 2, atMs: 18_303, forMs: 38_221 },
      { kind: 'a node is drained', who: 'c', other: 'a', shard: 0, atMs: 20_753, forMs: 33_985 },
      { kind: 'NATS is away', who: 'b', other: 'a', shard: 0, atMs: 28_806, forMs: 1_515 },
    ],
  },
  'a node that had stood still answered before it had heard of anything': {
    seed: 105296,
    faults: [
      { kind: 'node is cut off from everyone', who: 'c', other: 'b', shard: 3, atMs: 22_711, forMs: 13_009 },
      { kind: 'an Alertmanager crashes', who: '10.0.1.1', other: '10.0.1.2', shard: 1, atMs: 32_822, forMs: 11_890 },
      { kind: 'requests fail and are slow', who: 'c', other: 'b', shard: 3, atMs: 34_292, forMs: 13_971, degree: 0.8597743860903553 },
      { kind: 'requests fail and are slow', who: 'a', other: 'c', shard: 0, atMs: 40_977, forMs: 20_482, degree: 0.09249185688154649 },
      { kind: 'node stands still', who: 'c', other: 'a', shard: 3, atMs: 48_700, forMs: 14_867 },
    ],
  },
  'a node without NATS answered by itself when others could not look up how far a log goes': {
    seed: 105871,
    faults: [
      { kind: 'node is cut off from NATS', who: 'a', other: 'b', shard: 3, atMs: 19_078, forMs: 44_349 },
      { kind: 'the table has no leader', who: 'b', other: 'c', shard: 3, atMs: 22_095, forMs: 4_495 },
      { kind: 'NATS loses questions and answers', who: 'a', other: 'c', shard: 0, atMs: 25_276, forMs: 29_869, degree: 0.6257032254189313 },
    ],
  },
  'a rule group lost a slot when its node ended while the next one stood still': {
    seed: 100898,
    faults: [
      { kind: 'node stands still', who: 'b', other: 'c', shard: 1, atMs: 22_650, forMs: 6_960 },
      { kind: 'node crashes', who: 'a', other: 'b', shard: 1, atMs: 25_138, forMs: 968 },
      { kind: 'disk is full', who: 'a', other: 'b', shard: 3, atMs: 26_017, forMs: 12_464 },
    ],
  },
  'a rule waited for the answer of a node that had started again': {
    seed: 300208,
    faults: [
      { kind: 'a stream has no leader', who: 'a', other: 'b', shard: 2, atMs: 22_800, forMs: 31_339 },
      { kind: 'a node joins', who: 'a', other: 'b', shard: 2, atMs: 33_994, forMs: 10_653 },
      { kind: 'node crashes', who: 'b', other: 'c', shard: 3, atMs: 36_453, forMs: 500 },
    ],
  },
  'a rule group that was away for a moment left out a slot': {
    seed: 59,
    faults: [{ kind: 'node crashes', who: 'b', atMs: 28_699, forMs: 3_400 }],
  },
  'a copy went on showing what a node had kept while NATS was away, after that node had started again': { seed: 304906 },
  'another copy did so': { seed: 350880 },
  'a storage worker ended when a copy was dropped while its window became a block': { seed: 305415 },
  'another worker did so': { seed: 303009 },
  'readers saw another sample for one slot while a window became a block': { seed: 304335 },
  'a rule that failed late was not found in the log by its slot': { seed: 303747 },
  'a slot was lost with the node that had waited for its answer': { seed: 350671 },
  'a slot was lost with a node that others did not hear': { seed: 354770 },
  'nobody told the end of an alert whose rule had moved while Alertmanagers started again': { seed: 303650 },
  'nor where its rule had come back to a node that had crashed': { seed: 353397 },
  'a rule did not see a scrape that was still under way': { seed: 400621 },
  'a rule did not see what other nodes had kept, and had nothing to write': { seed: 630155 },
  'a node did not notice that another one was the first of a shard anew, because nobody had asked it meanwhile': { seed: 602478 },
  'a node that had started without NATS answered, though others knew that it lacked records': { seed: 603785 },
  'a node that had stood still left out slots of its rules': { seed: 602616 },
  'a slot was made up for too late, behind a newer one': { seed: 605701 },
  'a node lost the servers and the others while it answered': { seed: 611055 },
  'a sample was refused that had been under way for half a window': { seed: 801022 },
  'a node without NATS believed itself, because it had not reached the others a while ago': { seed: 1051345 },
  'nobody told the end of an alert that a late scrape had shown already': { seed: 1303174 },
  'an Alertmanager gave up a moment before the pager said that it knows': { seed: 1602559 },
  'a pager had heard of an alert, its answers were lost, and nobody told it of the end': { seed: 1700306 },
  'a node that was started while it was being drained scraped everything for ever': { seed: 1608955 },
  'servers lost their storage while both nodes with a shard had lost power': {
    seed: 20100,
    faults: [
      { kind: 'node crashes', who: 'b', atMs: 36_509, forMs: 19_100 },
      { kind: 'NATS loses its storage', atMs: 54_940, forMs: 6_000 },
      { kind: 'node crashes', who: 'c', atMs: 56_264, forMs: 4_300 },
    ],
  },
  'a sample was acknowledged, and in the memory of one node alone when the servers lost their storage': {
    seed: 300052,
    faults: [
      { kind: 'node crashes', who: 'a', atMs: 17_730, forMs: 9_100 },
      { kind: 'node is cut off from everyone', who: 'a', atMs: 30_039, forMs: 9_600 },
      { kind: 'node crashes', who: 'b', atMs: 31_243, forMs: 24_900 },
      { kind: 'NATS loses its storage', atMs: 31_406, forMs: 500 },
    ],
  },
  'a node that had joined before was left on the old servers': {
    seed: 700101,
    faults: [
      { kind: 'a node joins', atMs: 34_791, forMs: 9_400 },
      { kind: 'nodes move to other NATS servers', atMs: 45_064, forMs: 16_600 },
      { kind: 'a node joins', atMs: 57_062, forMs: 1_800 },
    ],
  },
  'samples that were under way were not sent again when their next sender was cut off as well': { seed: 2000253, isSending: true },
  'remote write left out what came before the servers lost their storage': {
    seed: 4,
    isSending: true,
    faults: [{ kind: 'NATS loses its storage', atMs: 41_645, forMs: 5_500 }],
  },
  'another node began anew where its sender stood still when the log had been lost': {
    seed: 112,
    isSending: true,
    faults: [
      { kind: 'NATS loses questions and answers', who: 'c', other: 'a', shard: 1, degree: 0.5, atMs: 41_157, forMs: 23_800 },
      { kind: 'NATS loses its storage', atMs: 42_673, forMs: 5_500 },
      { kind: 'node stands still', who: 'c', degree: 0.4, atMs: 56_398, forMs: 8_100 },
    ],
  },
  'remote write left out what had waited when nodes went to other servers': {
    seed: 40,
    isSending: true,
    faults: [{ kind: 'nodes move to other NATS servers', who: 'c', other: 'b', shard: 1, degree: 0.24, atMs: 24_683, forMs: 30_400 }],
  },
  'remote write did not know the series of what a node had kept before it went to other servers': {
    seed: 55,
    isSending: true,
    faults: [
      { kind: 'node is cut off from everyone', who: 'b', other: 'a', degree: 0.7, atMs: 29_795, forMs: 14_400 },
      { kind: 'nodes move to other NATS servers', who: 'a', other: 'b', shard: 3, degree: 0.56, atMs: 44_319, forMs: 2_300 },
    ],
  },
}
