# n1 must list no offset at first, and then each of two commits.
# Then n0 is asked too.
workload kafka
nodes 2
latency 10
1000 send n1 11
1300 send n1 12
1600 send n1 13
2000 committed n1
2500 commit n1 1
3500 committed n1
4000 commit n1 2
5000 committed n1
6000 committed n0
16000 end
expect all
