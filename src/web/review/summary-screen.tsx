/** The last screen of a review: what the files gain and cost, their diff, and how they get into the cluster. */
import { Download, GitPullRequest, Save } from 'lucide-react'
import { type ReactNode, useEffect, useMemo, useRef, useState } from 'react'
import { Link } from 'wouter'
import { shellCommand } from '#base/shell-command'
import { pluralize } from '#base/text'
import type { ReviewFilesRecord } from '#wire/cluster-review-record'
import { useServer } from '../api/use-server'
import { CommandLine } from '../parts/command-line'
import { download } from '../parts/download'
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
  const files = useFiles(hasFiles)
  const changes = files.data && <Changes changes={files.data.changes} />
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
      {hasFiles && <Actions screen={screen} files={files.data} isLoading={files.isPending} />}
      {files.error && <Notice tone="bad">{files.error.message}</Notice>}
      {isEdit && changes}
      {screen.waitingCount > 0 && (
        <Link className="link wraps" href="/waiting">
          {pluralize(screen.waitingCount, 'connection waits', 'connections wait')} for an owner. Send each team its
          sheet.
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
      <Commands commands={(written ?? files.data)?.commands ?? []} />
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

type ActionProps = {
  readonly screen: Screen
  readonly files: ReviewFilesRecord | undefined
  readonly isLoading: boolean
}

function Actions({ screen: { changedFiles, readAt, status, writeProblem }, files, isLoading }: ActionProps): ReactNode {
  const [{ written }] = useSession()
  const { review } = useServer().data ?? {}
  const [showsText, setShowsText] = useState(false)
  const write = useWrite()
  const problem = useWriteError() ?? writeProblem
  const count = pluralize(changedFiles, 'file')
  const nextStep =
    status === 'ready' ? 'Commit them, and then apply them.' : 'Do not apply them until the review is READY.'
  const archive = files?.archive
  const save = (packed: string): void =>
    download(archiveName, new Blob([Uint8Array.from(atob(packed), (one) => one.charCodeAt(0))]))
  return (
    <>
      <div className="row wrap">
        {review === 'checkout' ? (
          <button
            type="button"
            className="button primary"
            disabled={isLoading || changedFiles === 0 || write.isPending}
            onClick={({ detail }) => detail < 2 && write.mutate()}
          >
            <Save /> {write.isPending ? 'Writing…' : 'Write files'}
          </button>
        ) : (
          <button
            type="button"
            className="button primary"
            disabled={!archive || changedFiles === 0}
            onClick={() => archive && save(archive)}
          >
            <Download /> Download files
          </button>
        )}
        <button type="button" className="button" onClick={() => setShowsText(true)}>
          <GitPullRequest /> Pull request text
        </button>
        <span className="muted" role="status">
          {written !== undefined && changedFiles === 0
            ? `Wrote ${pluralize(written.paths.length, 'file')}. ${nextStep}`
            : changedFiles === 0
              ? 'No file changes.'
              : review === 'checkout'
                ? `Your decisions change ${count}.`
                : `Your decisions change ${count}. Unpack the archive over your directory with the command below.`}
        </span>
      </div>
      {archive !== undefined && changedFiles > 0 && <CommandLine command={unpackCommand(files?.changes ?? [])} />}
      {showsText && <PullRequestDialog onClose={() => setShowsText(false)} />}
      {problem !== undefined && (
        <Notice tone="bad">
          <span className="fix">{problem}</span>. Your decisions are kept. <RefreshButton readAt={readAt} />
        </Notice>
      )}
    </>
  )
}

const archiveName = 'policies.tar.gz'

/** The archive has only the files that the review reads, so it must not replace the directory. */
function unpackCommand(changes: ReviewFilesRecord['changes']): string {
  const deleted = changes.flatMap(({ path, after }) => (after === null ? shellCommand`${path}` : []))
  return `tar -xzf ${archiveName}${deleted.length === 0 ? '' : ` && rm -- ${deleted.join(' ')}`}`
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
