groups:
  - name: cloudsync
    rules:
      - alert: CloudSyncLostChunks
        expr: sum(cloudsync_chunks_flagged{flag="lost"}) > 0
        labels:
          severity: page
        annotations:
          summary: "{{ $value }} chunks cannot be read"
          description: "`cloudsync admin lost list` shows the files. Bring the disks back, or upload the files again."
      - alert: CloudSyncThinChunks
        expr: sum(cloudsync_chunks_flagged{flag="thin"}) > 0
        for: 30m
        labels:
          severity: page
        annotations:
          summary: "{{ $value }} chunks have been missing shards for half an hour"
          description: "Repair is not progressing: check `cloudsync admin cluster status`."
      - alert: CloudSyncRepairStuck
        expr: sum(cloudsync_heal_aside) > 0
        for: 30m
        labels:
          severity: page
        annotations:
          summary: "{{ $value }} shards cannot be rebuilt"
          description: "Too many disks are unavailable: see `cloudsync admin heal status` and `cloudsync admin disk list`."
      - alert: CloudSyncDiskAway
        expr: max by (instance, disk) (cloudsync_disk_state{state=~"missing|failed"}) == 1
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "Disk {{ $labels.disk }} at {{ $labels.instance }} is unavailable"
          description: "`cloudsync admin disk list` shows the cause. After meta.down_out, its data is rebuilt on other disks."
      - alert: CloudSyncDiskReadOnly
        expr: max by (instance, disk) (cloudsync_disk_state{state="read-only"}) == 1
        labels:
          severity: ticket
        annotations:
          summary: "Disk {{ $labels.disk }} at {{ $labels.instance }} is read-only"
          description: "A write failed. Its data is moving to other disks; replace it."
      - alert: CloudSyncDiskFull
        expr: max by (instance, disk) (cloudsync_disk_state{state=~"full|backfill-full"}) == 1
        for: 10m
        labels:
          severity: ticket
        annotations:
          summary: "Disk {{ $labels.disk }} at {{ $labels.instance }} is full"
          description: "Add disks, or free space."
      - alert: CloudSyncDiskSlow
        expr: max by (instance, disk) (cloudsync_disk_state{state="slow"}) == 1
        for: 30m
        labels:
          severity: ticket
        annotations:
          summary: "Disk {{ $labels.disk }} at {{ $labels.instance }} is much slower than others"
      - alert: CloudSyncDiskErrors
        expr: sum by (instance, disk) (increase(cloudsync_disk_errors_total{kind=~"media_read|media_write|damaged"}[1h])) > 0
        labels:
          severity: ticket
        annotations:
          summary: "Disk {{ $labels.disk }} at {{ $labels.instance }} has bad sectors or returns corrupt data"
          description: "The affected shards are being rebuilt. Check the disk if this continues."
      - alert: CloudSyncForeignDirectory
        expr: cloudsync_disk_problems > 0
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} has directories that it cannot use as disks"
          description: "`cloudsync admin cluster status` names them."
      - alert: CloudSyncNodeDown
        expr: up{job="cloudsync"} == 0
        for: 1m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is not responding"
      - alert: CloudSyncNodeNotReady
        expr: cloudsync_ready == 0
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "See /readyz for the reason."
      - alert: CloudSyncNoLeader
        expr: sum by (partition) (cloudsync_partition_leading) == 0
        for: 30s
        labels:
          severity: page
        annotations:
          summary: "Partition {{ $labels.partition }} has no leader: writes wait"
      - alert: CloudSyncPartitionStopped
        expr: max by (instance, partition) (cloudsync_partition_stopped) == 1
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "Partition {{ $labels.partition }} has stopped at {{ $labels.instance }}"
      - alert: CloudSyncBackupFailing
        expr: max(cloudsync_backup_failures) > 0
        for: 30m
        labels:
          severity: ticket
        annotations:
          summary: "Automatic backups are failing"
          description: "`cloudsync admin cluster status` shows the cause."
      - alert: CloudSyncBackupOld
        expr: max(cloudsync_backup_age_seconds) > 2 * 86400 or max(cloudsync_backup_overdue_seconds) > 6 * 3600
        for: 30m
        labels:
          severity: page
        annotations:
          summary: "The metadata has no current backup"
          description: "See `cloudsync admin cluster status`. Meanwhile, run `cloudsync admin backup create`."
      - alert: CloudSyncGcStopped
        expr: max(cloudsync_gc_excess_bytes) > 0
        labels:
          severity: ticket
        annotations:
          summary: "Garbage collection found more garbage than expected and has stopped"
          description: "See `cloudsync admin gc status`."
      - alert: CloudSyncGcOverdue
        expr: max(cloudsync_gc_overdue_seconds) > 86400 or max(cloudsync_gc_failing) == 1
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: "Garbage collection is paused or cannot finish"
          description: "Deleted files keep their space. See `cloudsync admin gc status`."
      - alert: CloudSyncRegionDown
        expr: min by (region) (cloudsync_region_up) == 0
        for: 2m
        labels:
          severity: page
        annotations:
          summary: "Region {{ $labels.region }} is down"
          description: "`cloudsync admin region stranded` lists the files that need it. Backups and garbage collection wait."
      - alert: CloudSyncTooFewRegions
        expr: max(cloudsync_regions_writable) == 2
        for: 1d
        labels:
          severity: ticket
        annotations:
          summary: "Only two regions are in use"
          description: "Losing either stops writes. Add a third."
      - alert: CloudSyncStrandedChunks
        expr: max(cloudsync_region_missing_chunks) > 0
        for: 15m
        labels:
          severity: page
        annotations:
          summary: "{{ $value }} chunks are in no reachable region"
          description: "`cloudsync admin region stranded` lists the files. Bring the region back, or upload them again."
      - alert: CloudSyncRegionCopyPending
        expr: max(cloudsync_region_audit_pending) == 1
        for: 1d
        labels:
          severity: ticket
        annotations:
          summary: "Content is still being copied a day after the regions changed"
          description: "See `cloudsync admin region list`."
      - alert: CloudSyncCopyLag
        expr: max(cloudsync_copy_lag_seconds) > 900
        for: 5m
        labels:
          severity: ticket
        annotations:
          summary: "Content has waited {{ $value | humanizeDuration }} for its second region"
          description: "`cloudsync admin region lag` shows the namespaces."
      - alert: CloudSyncArchiveFailing
        expr: max(cloudsync_archive_problems) > 0
        for: 2m
        labels:
          severity: page
        annotations:
          summary: "The archive is behind, unreachable, or has failed its recovery drill"
          description: "Writes go on, but would be lost with the site. See `cloudsync admin archive status`."
      - alert: CloudSyncCertificateExpiring
        expr: cloudsync_certificate_expiry_seconds < 7 * 86400
        for: 1h
        labels:
          severity: ticket
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "A node renews its own certificate, and its log says why that fails. Replace the files of a web or S3 certificate, or if it comes by ACME, see `cloudsync doctor --config FILE`."
      - alert: CloudSyncCertificateOrderFailing
        expr: max(cloudsync_acme_failed_orders) > 0
        for: 2h
        labels:
          severity: ticket
        annotations:
          summary: "The cluster cannot get its certificate by ACME"
          description: "`cloudsync doctor --config FILE` gives the reason, and the time of the next attempt."
      - alert: CloudSyncOverloaded
        expr: cloudsync_slowed_recently and on (instance, reason) rate(cloudsync_slowed_total[2m]) > 1
        for: 2m
        labels:
          severity: ticket
        annotations:
          summary: "{{ $labels.instance }} is overloaded ({{ $labels.reason }})"
          description: "`cloudsync admin cluster status` says whom it slows down. Find out what they run, or add nodes."
