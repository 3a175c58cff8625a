net:
  bindIpAll: true
  unixDomainSocket: { enabled: false }
systemLog:
  quiet: true
storage:
  dbPath: /data
  # A simulated file is never sparse, so the default of two 100 MB journal files is expensive.
  wiredTiger:
    engineConfig:
      configString: "log=(file_max=1MB,prealloc=false),eviction=(threads_min=1,threads_max=1)"
setParameter:
  diagnosticDataCollectionEnabled: false
