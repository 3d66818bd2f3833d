# The defaults are those of a chart 8 with three replicas.
selectByComponent: false
removeMemberOnContainerTermination: true
hasPolicy: false
