/** The last screen of a review: what the files gain and cost, their diff, and how they get into the cluster. */
import { GitPullRequest, Save } from 'lucide-react'
import { type ReactNode, useEffect, useMemo, useRef, useState } from 'react'
import { Link } from 'wouter'
import { pluralize } from '#base/text'
import { isReviewFile } from '#policies/store/decisions'
import type { ReviewFilesRecord } from '#wire/cluster-review-record'
import { useServer } from '../api/use-server'
import { CommandLine } from '../parts/command-line'
import { Folded } from '../parts/folded'
import { Notice } from '../parts/states'
import { BlockList, Lines } from './block-list'
import { removalsWithoutLine } from './changed-lines'
import { ExposureFigures } from './exposure-figures'
import { AccessLineChanges, FileChanges, isOfAccessFile } from './file-changes'
import { PullRequestDialog } from './pull-request-dialog'
import { ReplayTable } from './replay-table'
import { RefreshButton } from './review-frame'
import { statusTones } from './section-tone'
import { useSession } from './session-store'
import { type Screen, useFiles, useWrite, useWriteError } from './use-review'

const maxOpen = 5
const maxWritten = 10

type SummaryScreenProps = { readonly screen: Screen; readonly show: (id: string) => void }

export function SummaryScreen({ screen, show }: SummaryScreenProps): ReactNode {
  const { status, verdict, headline, exposure, hasFiles, isExposureOpen, replay, summary, warnings, apply } = screen
  const open = screen.cards.filter(({ isOptional }) => !isOptional)
  const [{ written, decisions }] = useSession()
  const canWrite = useServer().data?.writesTo !== undefined
  const files = useFiles(hasFiles || decisions.length > 0)
  const changes = canWrite && files.data && <Changes changes={files.data.changes} />
  // When a cluster is first closed, every line is new, and the gain says more than the lines do.
  const isEdit =
    decisions.some(({ change }) => change !== undefined) ||
    files.data?.changes.some((change) => isOfAccessFile(change) && change.before !== null) === true
  const heading = useRef<HTMLHeadingElement>(null)
  useEffect(() => heading.current?.focus(), [])
  return (
    <article className="stack review-summary" aria-label="Summary">
      <header className={`verdict ${statusTones[status]}`}>
        <h2 ref={heading} tabIndex={-1}>
          <b>{verdict}</b> {headline}
        </h2>
      </header>
      {open.length > 0 && (
        <Part heading={`Open questions (${open.length})`}>
          <Folded items={open} limit={maxOpen}>
            {(shown, more) => (
              <ul>
                {shown.map(({ id, title }) => (
                  <li key={id}>
                    <button type="button" className="link wraps" onClick={() => show(id)}>
                      {title}
                    </button>
                  </li>
                ))}
                {more && <li>{more}</li>}
              </ul>
            )}
          </Folded>
        </Part>
      )}
      {canWrite && <Actions screen={screen} isLoading={files.isPending} />}
      {!canWrite && decisions.length > 0 && files.data && <InCheckout files={files.data} hasFiles={hasFiles} />}
      {files.error && <Notice tone="bad">{files.error.message}</Notice>}
      {isEdit && changes}
      {screen.waitingCount > 0 && (
        <Link className="link wraps" href="/waiting">
          {pluralize(screen.waitingCount, 'connection waits', 'connections wait')} for a team. Send each team its sheet.
        </Link>
      )}
      {!screen.lacksWorkloads && (
        <div className="figures">
          <ExposureFigures
            now={exposure.applied}
            after={hasFiles ? exposure.files : undefined}
            afterLabel={isExposureOpen ? 'with the rules so far' : 'with these policies'}
          />
        </div>
      )}
      {warnings.length > 0 && (
        <Part heading="Warnings">
          <BlockList blocks={warnings} />
        </Part>
      )}
      <ReplayTable replay={replay} />
      {!isEdit && changes}
      <Part heading="What to know before you apply">
        <BlockList blocks={summary} />
      </Part>
      {apply.length > 0 && (
        <Part heading="Apply">
          {screen.changedFiles > 0 && <p className="muted">These commands need the files on your disk.</p>}
          <BlockList blocks={apply} />
        </Part>
      )}
      {written && (
        <Part heading={`Written files (${written.paths.length})`}>
          <Lines lines={written.paths} limit={maxWritten} />
        </Part>
      )}
      {canWrite && <Commands commands={(written ?? files.data)?.commands ?? []} />}
      <RefreshButton readAt={screen.readAt} />
    </article>
  )
}

function Part({ heading, children }: { readonly heading: string; readonly children: ReactNode }): ReactNode {
  return (
    <section className="box padded stack tight" aria-label={heading}>
      <h2>{heading}</h2>
      {children}
    </section>
  )
}

function Changes({ changes }: Pick<ReviewFilesRecord, 'changes'>): ReactNode {
  const ofAccess = useMemo(() => changes.filter(isOfAccessFile), [changes])
  const others = changes.filter((change) => !isOfAccessFile(change))
  const [{ decisions }] = useSession()
  const own = useMemo(() => decisions.flatMap(({ change }) => change ?? []), [decisions])
  const hasAccess = ofAccess.length > 0 || (others.length > 0 && removalsWithoutLine([], own).length > 0)
  return (
    <>
      {hasAccess && (
        <Part heading="Changed access">
          <AccessLineChanges changes={ofAccess} own={own} />
        </Part>
      )}
      {others.length > 0 && (
        <Part heading={`${hasAccess ? 'Other changed files' : 'Changed files'} (${others.length})`}>
          <FileChanges changes={others} />
        </Part>
      )}
    </>
  )
}

type InCheckoutProps = { readonly files: ReviewFilesRecord; readonly hasFiles: boolean }

/** The end of a review whose server writes no files. */
function InCheckout({ files: { changes, commands, lines }, hasFiles }: InCheckoutProps): ReactNode {
  const isRecording = useServer().data?.keepsAnswers === true
  const ofLines = useMemo(() => changes.filter(({ path }) => isReviewFile(path.split('/').at(-1) ?? '')), [changes])
  return (
    <Part heading="Make these decisions in your checkout">
      {isRecording ? (
        <p>Your answers are saved. When the recording ends, the review in its terminal offers to continue with them.</p>
      ) : (
        <>
          <p>
            This server writes no files, and{' '}
            {hasFiles ? 'has started from an empty directory' : 'shows the cluster as it is'}. Run{' '}
            {commands.length === 1 ? 'this command' : 'these commands in their order'} beside your directory{' '}
            <code>policies</code>. Portolan then checks the decisions against your own files.
          </p>
          {commands.map((command) => (
            <CommandLine key={command} command={command} />
          ))}
        </>
      )}
      <AccessLineChanges changes={ofLines} own={noChanges} />
      {lines.length > 0 && (
        <div className="file-changes access-lines">
          {lines.map((line) => (
            <div key={line} className="mono good">
              + {line}
            </div>
          ))}
        </div>
      )}
    </Part>
  )
}

const noChanges = [] as const

type ActionProps = { readonly screen: Screen; readonly isLoading: boolean }

function Actions({ screen: { changedFiles, readAt, status, writeProblem }, isLoading }: ActionProps): ReactNode {
  const [{ written }] = useSession()
  const { isSample, writesTo } = useServer().data ?? {}
  const [showsText, setShowsText] = useState(false)
  const write = useWrite()
  const problem = useWriteError() ?? writeProblem
  const nextStep =
    status === 'ready' ? 'Commit them, and then apply them.' : 'Do not apply them until the review is READY.'
  return (
    <>
      <div className="row wrap">
        <button
          type="button"
          className="button primary"
          disabled={isLoading || changedFiles === 0 || write.isPending}
          onClick={({ detail }) => detail < 2 && write.mutate()}
        >
          <Save /> {write.isPending ? 'Writing…' : 'Write files'}
        </button>
        <button type="button" className="button" onClick={() => setShowsText(true)}>
          <GitPullRequest /> Pull request text
        </button>
        <span className="muted" role="status">
          {changedFiles > 0
            ? `Your decisions change ${pluralize(changedFiles, 'file')}.`
            : written === undefined
              ? 'No file changes.'
              : `Wrote ${pluralize(written.paths.length, 'file')}. ${nextStep}`}
        </span>
      </div>
      {isSample && (
        <p className="muted">
          The demo writes to <code>{writesTo}</code>, and deletes that directory when it ends.
        </p>
      )}
      {showsText && <PullRequestDialog onClose={() => setShowsText(false)} />}
      {problem !== undefined && (
        <Notice tone="bad">
          <span className="fix">{problem}</span>. Your decisions are kept. <RefreshButton readAt={readAt} />
        </Notice>
      )}
    </>
  )
}

function Commands({ commands }: { readonly commands: readonly string[] }): ReactNode {
  if (commands.length === 0) return null
  return (
    <details className="box padded">
      <summary>The same decisions on the command line</summary>
      {commands.map((command) => (
        <CommandLine key={command} command={command} />
      ))}
    </details>
  )
}
