apiVersion: v2
name: cloudsync
description: A distributed file store on your own disks
type: application
version: 0.3.0
appVersion: "0.3.0"
