/** The messages of the cluster's review in the browser. Each request for a screen has all decisions. */
import Type, { type Static } from 'typebox'
import { causeFields, RequestedDecision, verb } from './decision-record'
import { enumSchema, nullableText } from './schema-parts'

const direction = enumSchema(
  ['ingress', 'egress', 'both'],
  'The direction to close. Defaults to what the files remember.',
)
const texts = Type.Array(Type.String())
const reviewExposure = Type.Object({
  pairs: Type.Integer({ description: 'The ordered pairs of workloads with an allowed port' }),
  internetClients: Type.Integer({ description: 'The workloads that may reach arbitrary public addresses' }),
})

export const scopeFields = {
  start: Type.Optional(
    Type.Array(Type.String({ maxLength: 253 }), { maxItems: 5000, description: 'The namespaces to close, or all' }),
  ),
  direction: Type.Optional(direction),
}

export const ClusterReviewRequest = Type.Object(
  {
    rounds: Type.Array(Type.Array(RequestedDecision, { minItems: 1, maxItems: 10_000 }), {
      maxItems: 100,
      description: 'Each round is proven as one batch, after the rounds before it',
    }),
    ...scopeFields,
    listsUsual: Type.Optional(Type.Boolean({ description: 'Adds a question for each usual connection' })),
    omitsPullRequest: Type.Optional(Type.Boolean({ description: 'Leaves pullRequest empty, which saves time' })),
    generation: Type.Optional(
      Type.Integer({
        description: 'For a write: that of the files which the user has seen. Other files are not written.',
      }),
    ),
    isFresh: Type.Optional(Type.Boolean({ description: 'Reads the record again, and a checkout too' })),
  },
  { additionalProperties: false },
)

export const action = enumSchema(['allow', 'block', 'remove', 'unblock'], 'What to do with the connection')

export const connectionFields = {
  client: Type.String(),
  server: Type.String(),
  ports: Type.String({ description: 'As in a pattern. Empty for every port.' }),
}

const blocks = Type.Array(Type.Object({ kind: Type.String() }, { additionalProperties: true }), {
  description: 'Lines for a person, as the terminal lays them out',
})

const facts = Type.Array(
  Type.Object({
    label: Type.String(),
    text: Type.String(),
    days: Type.Optional(Type.String({ description: 'One character for each day of the record' })),
    command: Type.Optional(Type.String()),
    pattern: Type.Optional(Type.String({ description: 'The pattern that the command allows' })),
  }),
)

const peers = Type.Object({
  peers: Type.Array(Type.Object({ title: Type.String(), isOfItem: Type.Boolean() })),
  more: Type.Integer(),
})

const Question = Type.Object({
  id: Type.String(),
  digest: Type.String(),
  section: Type.String(),
  title: Type.String(),
  isOptional: Type.Boolean({ description: 'Whether the review can be ready without a decision about it' }),
  namespaces: texts,
  facts,
  rows: texts,
  choices: Type.Array(
    Type.Object({ verb, id: Type.String(), text: Type.String(), risks: texts, isSuggested: Type.Boolean() }),
  ),
  neighbors: Type.Union([
    Type.Object({ title: Type.String(), workload: Type.String(), callers: peers, servers: peers }),
    Type.Null(),
  ]),
  connections: Type.Array(Type.Object({ id: Type.String() }, { additionalProperties: true })),
})

const subject = Type.Object({ id: Type.String(), digest: Type.String() })
const dates = Type.Array(Type.String(), { description: 'UTC dates' })

const answers = Type.Array(
  Type.Object({
    letter: nullableText('Its key: a, b, o or t'),
    label: Type.String(),
    letsCallsFail: Type.Boolean({ description: 'Whether it has the verb allow, and calls can fail after it' }),
    opensInternet: Type.Boolean({ description: 'Whether it allows every public address' }),
    text: Type.String(),
    lines: Type.Array(Type.String(), { description: 'The lines that it adds to the access files, or deletes there' }),
    risks: texts,
    isProposed: Type.Boolean(),
    decisions: Type.Array(Type.Object({ verb, id: Type.String(), saw: subject })),
  }),
)

const marks = Type.Array(Type.Object({ text: Type.String(), tone: Type.String({ description: 'bad, warn or good' }) }))

const partFields = {
  items: texts,
  title: Type.String(),
  owners: texts,
  client: nullableText('Null unless one workload is the client of all its connections'),
  marks,
  seen: nullableText('Its traffic in words'),
  traffic: Type.Union([Type.Object({ days: dates, firstSeen: Type.String(), bytes: Type.Number() }), Type.Null()]),
  isDeclared: Type.Boolean(),
  notes: texts,
  proposal: nullableText('Null if only a person can choose'),
  risks: texts,
  answers,
}

const rowFields = {
  ...partFields,
  parts: Type.Array(Type.Object(partFields, { additionalProperties: true }), {
    description: 'A row for each item, if it has several',
  }),
}

const Card = Type.Object({
  id: Type.String(),
  section: Type.String(),
  heading: Type.String(),
  title: Type.String(),
  owners: texts,
  namespaces: texts,
  isOptional: Type.Boolean(),
  subjects: Type.Array(subject, { description: 'The question is answered once each has a decision' }),
  facts,
  marks,
  newTraffic: Type.Array(
    Type.Object({ title: Type.String(), bytes: Type.Number(), amount: Type.String(), rules: Type.String() }),
    { description: 'Its connections that work, and that nobody has decided' },
  ),
  unexplainedServers: texts,
  rows: Type.Array(Type.Object(rowFields)),
  moreRows: Type.Integer({ description: 'The number of rows that only listsUsual lists' }),
  answers,
  violation: Type.Union([
    Type.Object({
      guarantee: Type.String(),
      connection: Type.Object(connectionFields, { description: 'A forbidden connection that the files allow' }),
      ids: texts,
      canExcept: Type.Boolean({ description: 'False if an exception for it would leave nothing of the guarantee' }),
      hasRules: Type.Boolean({ description: 'False if it passes only because both ends are open' }),
      openNamespaces: texts,
      places: texts,
    }),
    Type.Null(),
  ]),
  exceptions: Type.Array(Type.Object({ guarantee: Type.String(), connection: Type.Object(connectionFields) }), {
    description: 'Its connections that can be allowed only as exceptions to a guarantee',
  }),
  calendar: dates,
  days: dates,
  client: Type.Union([Type.Object({ workload: Type.String(), releases: dates }), Type.Null()]),
  otherCalls: Type.Array(Type.Object({ server: Type.String(), seen: Type.String(), days: dates })),
  connections: Question.properties.connections,
})

const WaitingTeam = Type.Object({
  owner: Type.String(),
  calendar: dates,
  rows: Type.Array(Type.Object({ ...rowFields, dueOn: Type.String(), daysLeft: Type.Integer() })),
  sheet: Type.String({ description: 'In Markdown' }),
})

const namespaceExposure = Type.Object({
  callers: Type.Integer({ description: 'The workloads of other namespaces that can reach one of its workloads' }),
  internetClients: Type.Integer(),
})

const outcome = Type.Object({ verdict: Type.String({ description: 'passes, fails or unknown' }), text: Type.String() })

const Screen = Type.Object({
  status: Type.String({ description: 'ready, not-ready, unknown or not-started' }),
  verdict: Type.String(),
  headline: Type.String(),
  hasFiles: Type.Boolean({ description: 'Without files, the review judges the applied policies' }),
  isCluster: Type.Boolean(),
  start: texts,
  direction: nullableText('Null if both directions are closed'),
  exposure: Type.Object({ applied: reviewExposure, files: reviewExposure }),
  lacksWorkloads: Type.Optional(
    Type.Boolean({ description: 'True if no workload is known, so that exposure counts nothing' }),
  ),
  isExposureOpen: Type.Boolean({ description: 'Whether connections without a decision can still raise it' }),
  namespaces: Type.Array(
    Type.Object({
      name: Type.String(),
      owner: Type.String(),
      stage: Type.String({ description: 'open, record, decide, watch or enforce' }),
      state: Type.String(),
      isClosing: Type.Boolean(),
      enforced: texts,
      applied: namespaceExposure,
      files: namespaceExposure,
    }),
  ),
  questions: Type.Array(Question, { description: 'One for each item' }),
  cards: Type.Array(Card, { description: 'The questions of policy review -i, in its order' }),
  waiting: Type.Array(WaitingTeam),
  waitingCount: Type.Integer(),
  summary: blocks,
  warnings: blocks,
  apply: blocks,
  isolations: blocks,
  guarantees: Type.Array(
    Type.Object({
      pattern: Type.String(),
      status: Type.String({ description: 'holds, will-hold, violated or unknown' }),
      reason: nullableText('Null without one'),
      text: Type.String(),
    }),
  ),
  replay: Type.Object({
    rows: Type.Array(
      Type.Object({
        client: Type.String(),
        workload: nullableText('Null unless the client is a workload'),
        server: Type.String(),
        seen: Type.String(),
        now: outcome,
        files: outcome,
      }),
    ),
    others: Type.String(),
  }),
  workloads: texts,
  workloadChoices: Type.Array(Type.Object({ key: Type.String(), name: Type.String(), ports: texts }), {
    description: 'The workloads with their short names, and the ports on which they are known to listen',
  }),
  assumesDefaultDeny: Type.Boolean({ description: 'Whether the review assumes a default deny that the files lack' }),
  hasAccessLines: Type.Boolean({ description: 'Whether the access files allow any connection beside cluster DNS' }),
  linesDigest: Type.String({ description: 'The sawLines of a decision that is made on this screen' }),
  changedFiles: Type.Integer(),
  writeProblem: Type.Optional(Type.String({ description: 'Why the files of a checkout cannot be written' })),
})

export const ReviewScreenRecord = Type.Object({
  readAt: Type.String({ description: 'When the record was read' }),
  screen: Type.Optional(Screen),
  refusal: Type.Optional(
    Type.Object(
      {
        round: Type.Integer(),
        index: Type.Integer(),
        ...causeFields,
        uncompiled: Type.Optional(
          Type.Array(Type.String(), { description: 'Set if the files need policy compile. Repeat the decision then.' }),
        ),
      },
      { description: 'Replaces screen if a decision is refused' },
    ),
  ),
})

export const ReviewFilesRecord = Type.Object({
  changes: Type.Array(
    Type.Object({
      path: Type.String(),
      before: nullableText('Null for a new file'),
      after: nullableText('Null for a deleted file'),
    }),
  ),
  pullRequest: Type.String({ description: 'What policy review --base -o md prints for the change' }),
  commands: Type.Array(Type.String(), { description: 'They make the same decisions, one after the other' }),
  lines: Type.Array(Type.String(), { description: 'For the applied policies: the lines that the decisions add' }),
})

const accessRow = Type.Object({
  state: Type.String({ description: 'allowed, uncertain, waiting, blocked or undecided' }),
  peer: Type.String(),
  workload: nullableText('Null unless the peer is a workload'),
  ports: Type.String(),
  why: texts,
  lastUse: Type.String(),
  traffic: Type.String(),
  rules: Type.Array(
    Type.Object({
      direction: Type.String(),
      policy: Type.String(),
      name: Type.String(),
      path: Type.String(),
      file: Type.Optional(Type.String()),
      line: Type.Optional(Type.Integer()),
      text: Type.String(),
      owner: nullableText('Who maintains its policy. Null for Portolan.'),
      isEditable: Type.Boolean(),
      source: Type.Array(Type.String(), { description: 'Its lines in the file' }),
    }),
  ),
  connection: Type.Union([Type.Object(connectionFields), Type.Null()]),
  ids: Type.Array(Type.String(), { description: 'The recorded or declared connections that make it up' }),
  actions: Type.Array(Type.String(), { description: 'allow, block, remove or unblock' }),
})

const accessSide = Type.Object({
  summary: Type.String(),
  edges: Type.Array(
    Type.Object({
      peer: Type.String(),
      workload: nullableText('Null unless the peer is a workload'),
      through: nullableText('For the second hop, the peer of the first'),
      title: Type.String(),
      ports: Type.String(),
      use: Type.String({ description: 'used, unused or unknown' }),
      isUncertain: Type.Boolean(),
      facts,
    }),
  ),
  more: Type.Integer({ description: 'The number of peers that are left out' }),
  rows: Type.Array(accessRow, { description: 'The direct connections, also those that are blocked or have no rule' }),
  morePeers: Type.Integer({ description: 'The number of direct peers without a row' }),
})

export const AccessRecord = Type.Object({
  title: Type.String(),
  workload: Type.String({ description: 'NAMESPACE/KIND/NAME' }),
  team: Type.String(),
  callers: accessSide,
  servers: accessSide,
})

export const changeParameters = {
  action,
  pattern: Type.String({ maxLength: 2000, description: 'The connection that the last round is about' }),
}

export const ChangePreviewRecord = Type.Object({
  traffic: Type.Array(Type.String(), { description: 'Whether recorded traffic has used the connection' }),
  refusal: nullableText('Why the change cannot be made'),
  wider: Type.Union([Type.Object(connectionFields), Type.Null()], {
    description: 'The connection of a wider line, which can be removed instead',
  }),
  stillWorks: Type.Boolean({ description: 'Whether the connection works after a block or a removal' }),
  others: Type.Array(Type.String(), { description: 'The other connections that gain or lose access' }),
  warnings: texts,
})

export const WrittenFiles = Type.Object({ written: texts })

export type ClusterReviewRequest = Static<typeof ClusterReviewRequest>
export type ReviewFilesRecord = Static<typeof ReviewFilesRecord>
export type WrittenFiles = Static<typeof WrittenFiles>
