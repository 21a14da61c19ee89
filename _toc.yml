format: jb-book
root: book/index
options:
  numbered: false
parts:
  - caption: Getting started
    chapters:
      - file: book/try_it
      - file: book/live_cells
  - caption: Guides
    chapters:
      - file: book/guide_simulate
      - file: book/guide_scenarios
      - file: book/guide_pods
      - file: book/guide_faults
      - file: book/guide_serve
      - file: book/guide_pytest
      - file: book/guide_library
      - file: book/guide_real_api_server
      - file: book/guide_publish
  - caption: The manager
    chapters:
      - file: book/01_startup
      - file: book/01b_leader_election
      - file: book/02_options
      - file: book/02b_names_and_gates
  - caption: Building blocks
    chapters:
      - file: book/04_api_server
      - file: book/04a_deletion
      - file: book/05_informers
      - file: book/06_work_queue
  - caption: The controllers
    chapters:
      - file: book/07_replicaset
      - file: book/07b_victims
      - file: book/08_job
      - file: book/08b_job_rules
      - file: book/09_deployment
      - file: book/09a_sets_and_status
      - file: book/09b_revisions_and_scaling
      - file: book/09c_rollout_surprises
      - file: book/10_expectations
      - file: book/11_owner_references
      - file: book/11a_garbage_collection
  - caption: More controllers
    chapters:
      - file: book/15_statefulset_daemonset
      - file: book/16_cronjob
      - file: book/17_autoscaling
      - file: book/18_node_dies
      - file: book/19_endpoints
      - file: book/19a_volumes
  - caption: Cases and faults
    chapters:
      - file: book/12_cases
      - file: book/12a_case_list
      - file: book/13_laboratory
  - caption: Your own code
    chapters:
      - file: book/20_your_own_controller
      - file: book/21_test_your_operator
  - caption: Reference
    chapters:
      - file: book/reference_cli
      - file: book/reference_scenario
      - file: book/reference_json
      - file: book/reference_pytest
      - file: book/summary
      - file: book/lookup_controllers
      - file: book/lookup_numbers
      - file: book/lookup_conditions
      - file: book/glossary
      - file: book/deviations
      - file: book/fidelity
      - file: book/performance
  - caption: Appendices
    chapters:
      - file: book/03_virtual_time
      - file: book/04b_admission_and_the_wire
      - file: book/90_clients_events_metrics
      - file: book/91_pods
      - file: book/92_code_of_1_22
  - caption: API reference
    chapters:
      - file: book/api
        sections:
          - file: book/api_sim
          - file: book/api_api
          - file: book/api_client
          - file: book/api_reconcile
          - file: book/api_controllers
          - file: book/api_manager
          - file: book/api_apiserver
          - file: book/api_ground
          - file: book/api_serve
          - file: book/api_viz
