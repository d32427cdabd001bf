/** Starts the web UI. */
import { QueryClientProvider } from '@tanstack/react-query'
import { createRoot } from 'react-dom/client'
import { Router } from 'wouter'
import { basePath, queryClient } from './api/client'
import { serverQuery } from './api/use-server'
import { App } from './shell/app'

// Every view waits for this response, so the request overlaps the first render.
void queryClient.prefetchQuery(serverQuery)

createRoot(document.getElementById('root') ?? document.body).render(
  <QueryClientProvider client={queryClient}>
    <Router base={basePath}>
      <App />
    </Router>
  </QueryClientProvider>,
)
